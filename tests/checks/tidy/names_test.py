"""names.py finds the declarations that it should, and no others."""
import unittest

import names


class Names(unittest.TestCase):
    def test_cpp_declarations(self):
        for code in ("void f(task& which);", "void f(const std::vector<int>& of, int count);", "int by_ = 0;",
                     "for (const auto& what : events)", "std::optional<rigor> how;", "const char* on{name};",
                     "auto [key, over] = pair;", "auto f = [this, on = channel()] { run(); };", "trend of(samples);",
                     "} catch (const error& what) {", "template <class... T> void f(T&&... what);"):
            with self.subTest(code):
                self.assertEqual(len(list(names.cpp_variables(code))), 1)

    def test_cpp_uses_comments_and_strings(self):
        for code in ("return what;", "error.what();", "const char* what() const;", "int size = count * by;",
                     "// a task of a queue;", 'print("one of;");', "case event_kind::over:", "int often = 1'000;",
                     "f({.on = channel});", 'auto text = R"(x "int of;")";'):
            with self.subTest(code):
                self.assertEqual(list(names.cpp_variables(code)), [])

    def test_python_declarations(self):
        code = "def f(which):\n    self.on = of = what\n    try: pass\n    except OSError as how: pass\n"
        self.assertEqual(sorted(names.python_variables(code)), [(1, "which"), (2, "of"), (2, "on"), (4, "how")])


if __name__ == "__main__":
    unittest.main()
