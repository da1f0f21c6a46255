transport:
  empirical: [0s, 0s, 0s, 0s, 0s, 67us, 194us, 297us, 405us, 525us, 647us, 761us, 929us, 1.102ms, 
      1.26ms, 1.424ms, 1.566ms, 1.72ms, 1.909ms, 2.064ms, 2.235ms, 2.439ms, 2.619ms, 2.84ms, 
      3.068ms, 3.34ms, 3.589ms, 3.962ms, 4.291ms, 4.592ms, 5.047ms, 5.508ms, 5.959ms, 6.554ms, 
      7.288ms, 8.038ms, 9.038ms, 10.224ms, 12.536ms, 17.164ms]
sync:
  empirical: [590us, 726us, 867us, 996us, 1.136ms, 1.256ms, 1.378ms, 1.503ms, 1.631ms, 1.745ms, 
      1.868ms, 1.982ms, 2.122ms, 2.233ms, 2.336ms, 2.477ms, 2.599ms, 2.72ms, 2.854ms, 2.97ms, 
      3.082ms, 3.221ms, 3.366ms, 3.546ms, 3.675ms, 3.865ms, 4.012ms, 4.216ms, 4.363ms, 4.592ms, 
      4.81ms, 5.018ms, 5.336ms, 5.741ms, 6.135ms, 6.811ms, 7.284ms, 8.152ms, 9.249ms, 12.107ms]
service: 1.657ms
# splitbrain 96e290bd3c4e8a04aba893d7a6e5db27
