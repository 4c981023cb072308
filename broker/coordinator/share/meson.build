# The share coordinator and the share partition: pure state machines.
