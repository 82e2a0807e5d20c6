kind: Ruleset
name: payments
# Card data: nobody but api and cart, and the settlement partner's callback.
scope: role=payments env=prod
rules:
  - name: from-api-and-cart
    peers: [role=api|cart env=prod]
    services: [payments-api]
  - name: settlement-callback
    peers: [10.90.14.0/28]
    ports: [9443]
# Card data must not leave: these hosts may open no other connection.
outbound:
  - name: to-the-database
    peers: [role=db-primary|db-replica env=prod]
    services: [postgres]
  - name: to-statsd
    peers: [role=metrics]
    services: [statsd]
  # The provider's addresses change, so the rule follows its name.
  - name: to-the-provider
    peers: [domain:api.payments.example.com]
    ports: [443]
