#include <commands/worker/command/shell_syntax.hpp>

#include <algorithm>
#include <array>
#include <functional>
#include <span>
#include <utility>

namespace taskwire::tools::worker {

namespace {

constexpr std::string_view word_ends = " \t\n;&|()<>";
/// Protects the stack. Text that is nested deeper counts as literal.
constexpr unsigned nesting_depth_max = 100;

bool is_keyword(std::string_view word) {
    static constexpr std::array<std::string_view, 13> keywords{
        "!",  "{",    "builtin", "command", "do",    "elif", "else",
        "if", "exec", "then",    "time",    "until", "while"};
    return std::ranges::contains(keywords, word);
}

bool is_assignment(std::string_view word) {
    const std::size_t sign = word.find('=');
    return sign != std::string_view::npos && word.find_first_of("\"'\\$`{/") > sign;
}

/// The length of the field placeholder that `text` starts with; 0 if there is none.
std::size_t field_placeholder_size(std::string_view text) {
    const std::size_t end = text.starts_with("{.") ? text.find_first_of("{}", 1) : text.size();
    return end < text.size() && text[end] == '}' ? end + 1 : 0;
}

// NOLINTBEGIN(misc-no-recursion): see nesting_depth_max
class shell_parser {
  public:
    explicit shell_parser(std::string_view line) : line_(line) {
        syntax_.characters.resize(line.size());
    }

    shell_syntax parse() && {
        parse_commands('\0');
        return std::move(syntax_);
    }

  private:
    struct here_document {
        std::string delimiter;
        bool is_quoted = false;
        bool strips_tabs = false;
        std::size_t command = 0;
    };

    std::string_view rest() const { return line_.substr(std::min(position_, line_.size())); }
    bool is_at(std::string_view characters) const {
        return !rest().empty() && characters.contains(rest().front());
    }
    bool skip(std::string_view text) {
        const bool is_next = rest().starts_with(text);
        position_ += is_next ? text.size() : 0;
        return is_next;
    }
    /// Consumes `count` characters, records their quoting, and returns them.
    std::string_view take(shell_quoting quoting, std::size_t count = 1) {
        const std::string_view taken = rest().substr(0, count);
        for (const std::size_t end = position_ + taken.size(); position_ < end; ++position_)
            syntax_.characters[position_] = {quoting, command_start_};
        return taken;
    }
    std::string_view text_since(std::size_t start) const {
        return line_.substr(start, position_ - start);
    }

    std::size_t start_command(std::optional<std::size_t> pipe_source = {}) {
        syntax_.commands.push_back({.pipe_source = pipe_source});
        return syntax_.commands.size() - 1;
    }

    /// Parses up to `closer`, which ends a substitution.
    void parse_commands(char closer) {
        const auto outer_start = std::exchange(command_start_, std::nullopt);
        const bool was_in_backticks = std::exchange(is_in_backticks_, closer == '`');
        std::size_t command = start_command();
        for (int subshell_depth = 0; !rest().empty();) {
            const std::vector<std::string>& words = syntax_.commands[command].words;
            const bool is_in_test = !words.empty() && words.front() == "[[" && words.back() != "]]";
            if (skip(" ") || skip("\t") || skip("\\\n") || (is_in_test && skip_operator()))
                continue;
            if ((subshell_depth == 0 || is_in_backticks_) && skip({&closer, 1}))
                break;
            if (is_at("#"))
                take(shell_quoting::comment, rest().find('\n'));
            else if (rest().starts_with("(("))
                read_parentheses();
            else if (is_at_redirection())
                parse_redirection(command);
            else if (is_at(";&|()\n"))
                command = parse_separator(command, subshell_depth);
            else
                parse_word(command);
        }
        command_start_ = outer_start;
        is_in_backticks_ = was_in_backticks;
    }

    bool skip_operator() { return is_at(word_ends) && skip(rest().substr(0, 1)); }

    /// Returns the command that follows.
    std::size_t parse_separator(std::size_t command, int& subshell_depth) {
        const bool is_long = rest().starts_with("||") || rest().starts_with("|&");
        const std::string_view separator = take(shell_quoting::none, is_long ? 2 : 1);
        if (separator == "(")
            ++subshell_depth;
        else if (separator == ")" && subshell_depth > 0) // at depth 0, `)` ends a `case` pattern
            --subshell_depth;
        else if (separator == "\n")
            for (const here_document& each : std::exchange(here_documents_, {}))
                read_here_document(each);
        command_start_.reset();
        const bool is_pipe = separator == "|" || separator == "|&";
        const simple_command& previous = syntax_.commands[command];
        if (previous.words.empty() && !previous.redirects_stdin)
            // Reuse the empty command, so that it keeps its pipe source, as in `job | (while read`.
            return command;
        return start_command(is_pipe ? std::optional(command) : std::nullopt);
    }

    void parse_word(std::size_t command) {
        const std::size_t start = position_;
        if (syntax_.commands[command].words.empty())
            command_start_ = start;
        std::string word = read_word();
        simple_command& target = syntax_.commands[command];
        if (target.words.empty() && is_keyword(text_since(start)))
            target.keywords.push_back(std::move(word));
        else if (!target.words.empty() || !is_assignment(text_since(start)))
            target.words.push_back(std::move(word));
    }

    bool is_at_redirection() const {
        const std::string_view sign =
            rest().substr(std::min(rest().find_first_not_of("0123456789"), rest().size()));
        return rest().starts_with("&>") || ((sign.starts_with('<') || sign.starts_with('>')) &&
                                            !sign.substr(1).starts_with('('));
    }

    void parse_redirection(std::size_t command) {
        const auto outer_start = std::exchange(command_start_, std::nullopt);
        const std::string_view sign =
            take(shell_quoting::none, rest().find_first_not_of("&<>|", rest().find_first_of("<>")));
        const bool strips_tabs = sign.ends_with("<<") && skip("-");
        take(shell_quoting::none, rest().find_first_not_of(" \t"));
        const std::size_t start = position_;
        std::string word = read_word();
        simple_command& target = syntax_.commands[command];
        target.redirects_stdin |= sign.starts_with('<') || sign.starts_with("0<");
        if (sign.ends_with("<<<"))
            target.input = std::move(word);
        else if (sign.ends_with("<<"))
            here_documents_.push_back({word, word != text_since(start), strips_tabs, command});
        command_start_ = outer_start;
    }

    void read_here_document(const here_document& document) {
        const std::size_t start = position_;
        std::size_t end = start;
        for (bool is_last = false; !is_last && !rest().empty();) {
            std::string_view text = take(shell_quoting::literal, rest().find('\n'));
            while (document.strips_tabs && text.starts_with('\t'))
                text.remove_prefix(1);
            skip("\n");
            is_last = text == document.delimiter;
            end = is_last ? end : position_;
        }
        const std::size_t next = std::exchange(position_, start);
        const std::string_view whole_line = std::exchange(line_, line_.substr(0, end));
        const auto outer_start = std::exchange(command_start_, std::nullopt);
        std::string input = document.is_quoted ? "" : read_text(shell_quoting::double_quotes, "");
        syntax_.commands[document.command].input = std::move(input);
        command_start_ = outer_start;
        line_ = whole_line;
        position_ = next;
    }

    std::string read_word() {
        const std::size_t start = position_;
        if (skip("<(") || skip(">("))
            return read_nested([this] { parse_commands(')'); }, start);
        std::string word = read_text(shell_quoting::none, word_ends);
        if (word.ends_with('=') && is_at("(")) // an array
            word += read_parentheses();
        return word;
    }

    /// Reads up to one of `ends`, and returns the text without its quotes.
    std::string read_text(shell_quoting quoting, std::string_view ends) {
        std::string text;
        while (!rest().empty() && !is_at(ends) && (!is_in_backticks_ || !is_at("`")))
            if (const std::size_t size = field_placeholder_size(rest()); size > 0)
                text += take(quoting, size);
            else if (skip("\\"))
                text += skip("\n") ? "" : take(shell_quoting::literal);
            else if (quoting == shell_quoting::none && (is_at("'\"") || rest().starts_with("$'")))
                text += read_quotes();
            else
                text += is_at("$`") ? read_expansion(quoting) : std::string(take(quoting));
        return text;
    }

    std::string read_quotes() {
        std::string text;
        if (skip("\"")) {
            text = read_text(shell_quoting::double_quotes, "\"");
        } else {
            const bool has_escapes = skip("$");
            for (skip("'"); !rest().empty() && !is_at("'");)
                text += take(shell_quoting::literal, has_escapes && is_at("\\") ? 2 : 1);
        }
        take(shell_quoting::literal);
        return text;
    }

    std::string read_expansion(shell_quoting quoting) {
        const std::size_t start = position_;
        if (skip("`"))
            return read_nested([this] { parse_commands('`'); }, start);
        take(quoting);
        if (rest().starts_with("(("))
            return '$' + read_parentheses();
        if (skip("("))
            return read_nested([this] { parse_commands(')'); }, start);
        if (skip("{")) {
            const std::string text = read_nested([&] { read_text(quoting, "}"); }, start);
            return text + std::string(take(quoting));
        }
        const bool has_name = !is_at(word_ends) && !is_at("\"'`\\");
        return std::string("$").append(take(shell_quoting::literal, has_name ? 1 : 0));
    }

    /// Reads the parentheses of an arithmetic expression or an array. Inside them, characters such
    /// as `<` and `|` are not shell operators.
    std::string read_parentheses() {
        return read_nested(
            [this] {
                for (int depth = 0; is_at("()");) {
                    depth += take(shell_quoting::none) == "(" ? 1 : -1;
                    if (depth == 0)
                        return;
                    read_text(shell_quoting::none, "()");
                }
            },
            position_);
    }

    /// Calls `read` one nesting level deeper. Returns the line's original text from `start` to the
    /// position where `read` has stopped.
    std::string read_nested(const std::function<void()>& read, std::size_t start) {
        if (++nesting_depth_ > nesting_depth_max)
            position_ = line_.size();
        read();
        --nesting_depth_;
        return std::string(text_since(start));
    }

    std::string_view line_;
    std::size_t position_ = 0;
    std::optional<std::size_t> command_start_;
    std::vector<here_document> here_documents_; // their text starts in the next line
    unsigned nesting_depth_ = 0;
    bool is_in_backticks_ = false;
    shell_syntax syntax_;
};
// NOLINTEND(misc-no-recursion)

/// True for a `read` command that reads one line of stdin. With -d, -n, -N or -u, or with a
/// redirection, `read` takes something else.
bool is_line_read(const simple_command& command) {
    const auto changes_input = [](const std::string& word) {
        return word.starts_with('-') && word.find_first_of("dnNu") != std::string::npos;
    };
    return !command.words.empty() && command.words.front() == "read" && !command.redirects_stdin &&
           std::ranges::none_of(command.words, changes_input);
}

/// True if the `done` of a loop redirects stdin. `commands` are those after the loop's condition.
bool is_loop_redirected(std::span<const simple_command> commands) {
    std::ptrdiff_t depth = 0;
    for (const simple_command& each : commands) {
        depth += std::ranges::count(each.keywords, "do");
        if (!each.words.empty() && each.words.front() == "done" && --depth == 0)
            return each.redirects_stdin;
    }
    return false;
}

} // namespace

shell_syntax parse_shell_syntax(std::string_view line) {
    return shell_parser(line).parse();
}

bool reads_stdin_lines(const shell_syntax& line) {
    const std::span commands = line.commands;
    for (std::size_t index = 0; index < commands.size(); ++index) {
        const simple_command& command = commands[index];
        const bool has_stdin = !command.pipe_source || commands[*command.pipe_source].words ==
                                                           std::vector<std::string>{"cat"};
        const bool is_loop = std::ranges::contains(command.keywords, "while");
        if (is_line_read(command) && has_stdin &&
            (is_loop ? !is_loop_redirected(commands.subspan(index + 1)) : index == 0))
            return true;
    }
    return false;
}

} // namespace taskwire::tools::worker
