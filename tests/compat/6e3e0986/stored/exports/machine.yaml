transport:
  empirical: [0s, 0s, 0s, 0s, 0s, 0s, 0s, 0s, 48us, 157us, 262us, 368us, 476us, 591us, 694us, 
      810us, 926us, 1.054ms, 1.204ms, 1.353ms, 1.511ms, 1.649ms, 1.823ms, 1.986ms, 2.182ms, 
      2.412ms, 2.588ms, 2.854ms, 3.098ms, 3.411ms, 3.741ms, 4.078ms, 4.5ms, 5.038ms, 5.516ms, 
      6.195ms, 7.042ms, 8.191ms, 10.191ms, 14.293ms]
sync:
  empirical: [686us, 853us, 963us, 1.043ms, 1.134ms, 1.22ms, 1.339ms, 1.425ms, 1.513ms, 1.606ms, 
      1.712ms, 1.785ms, 1.896ms, 1.963ms, 2.07ms, 2.184ms, 2.275ms, 2.375ms, 2.51ms, 2.61ms, 
      2.743ms, 2.856ms, 2.969ms, 3.079ms, 3.176ms, 3.266ms, 3.419ms, 3.598ms, 3.702ms, 3.935ms, 
      4.103ms, 4.323ms, 4.572ms, 4.865ms, 5.286ms, 5.687ms, 6.115ms, 6.688ms, 7.508ms, 9.279ms]
service: 2.059ms
# splitbrain a5706a9bfb5fff29af7e32976f5e6d9b
