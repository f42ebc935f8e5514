image: {repository: localhost/vipd, tag: "1", pullPolicy: Never}
pools:
  lan: {addresses: [10.77.1.10-10.77.1.99]}
