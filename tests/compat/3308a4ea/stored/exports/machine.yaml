transport:
  empirical: [0s, 0s, 0s, 0s, 0s, 0s, 0s, 0s, 0s, 0s, 0s, 0s, 0s, 9us, 50us, 90us, 138us, 187us, 
      232us, 282us, 337us, 398us, 460us, 516us, 590us, 657us, 749us, 844us, 955us, 1.055ms, 
      1.196ms, 1.374ms, 1.548ms, 1.773ms, 2.06ms, 2.382ms, 2.746ms, 3.292ms, 4.019ms, 5.618ms]
sync:
  empirical: [351us, 391us, 418us, 445us, 470us, 492us, 515us, 537us, 556us, 577us, 601us, 629us, 
      654us, 686us, 716us, 749us, 783us, 818us, 860us, 905us, 952us, 984us, 1.033ms, 1.074ms, 
      1.119ms, 1.17ms, 1.207ms, 1.253ms, 1.315ms, 1.37ms, 1.454ms, 1.546ms, 1.649ms, 1.764ms, 
      1.892ms, 2.046ms, 2.222ms, 2.454ms, 2.976ms, 3.8ms]
service: 1.091ms
# splitbrain c93f703eab677c68861c03194bfec0c9
