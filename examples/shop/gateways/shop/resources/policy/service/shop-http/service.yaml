kind: Service
name: shop-http
ports: [8080]
