ansible_port: 2222
note: "über Ω \U0001F600 \x01"
