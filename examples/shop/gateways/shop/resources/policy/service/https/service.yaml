kind: Service
name: https
# UDP is for QUIC.
ports: [443, 443/udp]
