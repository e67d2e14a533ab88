address: "2001:db8:77:0:5054:ff:fe00:2"
prefix_length: 64
mac: "52:54:00:00:00:02"
dns_servers: ["2001:db8:77::10", "2001:db8:77::53"]
