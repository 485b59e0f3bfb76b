#include <commands/worker/command/command_template.hpp>

#include <common/cli/usage_error.hpp>

#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

namespace taskwire::tools::worker {

namespace {

/// The line with its placeholders in angle brackets, or the refusal.
std::string meaning_of(const std::string& line, const placeholder_options& options = {}) {
    try {
        return replace_placeholders(parse_shell_line(line, options).parts.front(),
                                    [](const placeholder& each) { return '<' + each.name + '>'; });
    } catch (const usage_error& fault) {
        return fault.what();
    }
}

} // namespace

TEST_CASE("a placeholder of a shell line becomes a reference to a variable") {
    const auto script = [](const std::string& line) {
        return shell_script(parse_shell_line(line, {}).parts.front());
    };
    CHECK(script("a {} \"{.}\" {}\n") == R"(a ${TASK_PLACEHOLDER_1+"$TASK_PLACEHOLDER_1"} )"
                                         R"("${TASK_PLACEHOLDER_2+"$TASK_PLACEHOLDER_2"}" )"
                                         R"(${TASK_PLACEHOLDER_1+"$TASK_PLACEHOLDER_1"})"
                                         "\n");
    CHECK(script("a\nb # c") == "{ :; a\nb # c\n}");
}

TEST_CASE("the braces of other programs are text in a shell line") {
    for (const std::string line :
         {"echo ${id} ${file} ${#} {{.}} {{.Name}} {{id}} {{}} {a} ${TASK_FIELD_A:-} # {}",
          "find . -exec rm {} +", "find . \\\n\t-execdir sh -c 'a; b \"{}\"' \\;",
          "ls | xargs -I{} echo {}", "xargs -0I '{}' echo {}", "xargs -i echo {}",
          "ls | parallel mv {} {.}; ls | /bin/parallel 'a {/} | b {#}'",
          "ssh host 'find . -exec rm {} +'", "jq -c '{id}' | gh api --jq '.a // {}'",
          "mv a{.new,} b", "X=1 nice parallel a {}", "jq --arg a 'b' '{id}'"})
        CHECK(meaning_of(line) == line);
    CHECK(meaning_of("jq '.parallel | {id}' {} >{id}") == "jq '.parallel | {id}' <{}> ><{id}>");
    CHECK(meaning_of("mode=parallel; gzip {}") == "mode=parallel; gzip <{}>");
    CHECK(meaning_of("zcat {} | parallel gzip") == "zcat <{}> | parallel gzip");
    CHECK(meaning_of("find -exec cp {} {id} +") == "find -exec cp {} <{id}> +");
}

TEST_CASE("braces that could have two meanings are refused") {
    for (const std::string line :
         {"find {} -exec rm {} +", "find . -exec rm {} +; gzip {}", "cat {} | parallel a {/}",
          "ls | parallel a >{}", "sort --parallel 2 {}", "xargs -I % cp % {}",
          "cp -r src/parallel {}", "job --mode parallel {}", "parallel a ::: {}/*",
          "find -exec a {} {.} +", "fd --exec a {}", "# in parallel \ngzip {}"})
        CHECK_MESSAGE(meaning_of(line).starts_with("add -I @@"), line);
    CHECK(meaning_of("sed s/{{id}}/a/ >{id}").starts_with("move {{id}} into"));
    CHECK(meaning_of("find . -exec rm {} +", {"{}", true}).starts_with("add -I @@"));
    CHECK(meaning_of("gzip >{id}", {"@@", true}).starts_with("remove -I"));
}

TEST_CASE("-I renames the body of a shell line") {
    CHECK(
        meaning_of("find @@ -exec cp {} @@ + >{.}{id}; awk '{}' | parallel a {/}", {"@@", true}) ==
        "find <@@> -exec cp {} <@@> + ><{.}><{id}>; awk '{}' | parallel a {/}");
    CHECK(meaning_of("awk '{id}' {}", {"@@", true}) == "awk '{id}' {}");
    CHECK(meaning_of("a {} {id} {.b}", {"", true}) == "a {} {id} {.b}");
}

TEST_CASE("a placeholder that the shell would not expand is refused") {
    for (const std::string line :
         {"a '{}'", "a \\{id}", "a ${}", "a <<'X'\n{/}\nX", R"(jq '.a = "{}"')", "jq . '{}' '{}'",
          "jq --arg a '{}' .", "sh -c 'a {}'"})
        CHECK_MESSAGE(meaning_of(line).contains("in double quotes"), line);
    CHECK(meaning_of("a {.b}").starts_with("add --fields"));
    CHECK(meaning_of("a {#}").starts_with("write {id} or {slot}"));
}

TEST_CASE("task text must not become code in a shell line") {
    for (const std::string line :
         {"eval a {}", "command eval \"$(a {/})\"", "trap \"rm {file}\" EXIT", "a; sh -c \"b {}\"",
          "a $(perl -e \"print {.}\")", "ssh host gzip {}", "su -c \"gzip $(basename {})\"",
          "python3 - <<X\nprint('{}')\nX", "ssh host bash -s <<<\"gzip {}\""})
        CHECK_MESSAGE(meaning_of(line).contains("could inject code"), line);
    CHECK(meaning_of("parallel a @@ {}", {"@@", true}).starts_with("write parallel -q"));
    CHECK(meaning_of("parallel -q a @@; parallel b ::: @@", {"@@", true}).ends_with("::: <@@>"));
    CHECK(meaning_of("a && X=1 bin/{} b").starts_with("name a program"));
    for (const std::string line :
         {"yq eval . {}", "bash -c {}", "x={}; trap 'rm \"$x\"' EXIT", "awk 1 <<<\"a {}\"",
          "perl -e 'print @ARGV' {}", "a=({}/*); [[ a && {} ]]; (({} > 1))", "ssh {} uptime"})
        CHECK_MESSAGE(meaning_of(line).contains("<{}>"), line);
    CHECK(meaning_of("ssh host gzip {}", {"{}", true}) == "ssh host gzip <{}>");
}

} // namespace taskwire::tools::worker
