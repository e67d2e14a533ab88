kind: machine
name: m1
macs: ["52:54:00:00:00:01"]
params: {secure-boot: true}
