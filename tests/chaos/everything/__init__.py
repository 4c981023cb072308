"""The cluster, the faults and the workloads of test_everything.py."""
