"""Runs only some cases of a unittest script, whatever the script does with its arguments.

Usage: unittest_cases.py CASE SCRIPT [ARGUMENT...]

CASE is Class, test_method or Class.test_method, and may contain *.
"""
import os
import runpy
import sys
import unittest

case, sys.argv = sys.argv[1], sys.argv[2:]
unittest.defaultTestLoader.testNamePatterns = [f"*.{case}", f"*.{case}.*"]
sys.path.insert(0, os.path.dirname(sys.argv[0]))
runpy.run_path(sys.argv[0], run_name="__main__")
