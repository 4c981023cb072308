# Unit tests and the simulator of the share state machines.
