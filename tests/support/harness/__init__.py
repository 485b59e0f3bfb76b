"""What the Python tests share. ctest puts this package on PYTHONPATH."""
