schema_version: 1
gateway: shop
environment: prod
os: linux
