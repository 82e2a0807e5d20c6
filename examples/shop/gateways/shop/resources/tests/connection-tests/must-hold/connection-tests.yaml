kind: ConnectionTests
name: must-hold
# Whatever rules change: `ringwall test` runs these, and a commit that breaks one is refused.
tests:
  # Nobody but the shop's own services reaches its data, not even from the office.
  - from: outside
    to: role=db-primary|db-replica env=prod
    denied: [5432/tcp, 22/tcp]
  - from: role=web
    to: role=payments|db-primary env=prod
    allowed: []
  # Without this nobody can pay.
  - from: role=api env=prod
    to: role=payments env=prod
    allowed: [8444/tcp]
  # Card data goes to the provider, and only over TLS.
  - from: role=payments env=prod
    to: domain:api.payments.example.com
    allowed: [443/tcp]
    denied: [80/tcp]
