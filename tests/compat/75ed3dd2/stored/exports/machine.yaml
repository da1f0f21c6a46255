transport:
  empirical: [0s, 0s, 0s, 0s, 0s, 0s, 0s, 0s, 37us, 127us, 228us, 335us, 437us, 550us, 655us, 
      790us, 918us, 1.038ms, 1.157ms, 1.314ms, 1.457ms, 1.608ms, 1.77ms, 1.918ms, 2.089ms, 2.256ms,
    2.46ms, 2.687ms, 2.977ms, 3.248ms, 3.572ms, 3.96ms, 4.325ms, 4.813ms, 5.396ms, 6.081ms, 
      6.825ms, 7.956ms, 9.79ms, 13.116ms]
sync:
  empirical: [675us, 798us, 917us, 1.011ms, 1.136ms, 1.216ms, 1.308ms, 1.409ms, 1.511ms, 1.618ms, 
      1.736ms, 1.85ms, 1.964ms, 2.085ms, 2.219ms, 2.331ms, 2.444ms, 2.512ms, 2.636ms, 2.721ms, 
      2.82ms, 2.924ms, 3.061ms, 3.198ms, 3.369ms, 3.478ms, 3.616ms, 3.793ms, 4.002ms, 4.181ms, 
      4.356ms, 4.544ms, 4.741ms, 5.073ms, 5.409ms, 5.724ms, 6.175ms, 6.8ms, 7.803ms, 10.478ms]
service: 2.003ms
# splitbrain dc3be31a83258ae95028d4d28d858671
