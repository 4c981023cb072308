# The topic, the user and the ACL of the login example.
topics:
  - name: orders
users:
  - name: shop
    passwordEnv: SHOP_PASSWORD
    acls:
      - {resource: topic, name: orders, operations: [Write]}
