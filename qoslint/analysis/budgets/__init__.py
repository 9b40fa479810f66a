"""Budgets: limits that several workloads share, such as the keys of a ResourceQuota.

`loads` has the one sum and the searches, for any kind of budget. `pods`, `claims` and `objects`
count what uses a budget, and `quotas` pairs those counts with each ResourceQuota. `growth` has
what a change certainly adds. `room` and
`balances` add what the views show.
"""
