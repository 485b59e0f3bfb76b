#include <commands/bench/run.hpp>

#include <commands/bench/bench.hpp>
#include <commands/bench/options.hpp>
#include <common/cli/console.hpp>
#include <common/cli/help.hpp>

#include <cstdio>

namespace taskwire::tools::bench {

int run(const invocation& call) {
    if (call.arguments.empty()) {
        std::fputs(render_short_help(manual_table()).c_str(), stderr);
        return to_int(exit_code::usage);
    }
    bench_options options;
    if (const auto text = parse_bench_options(call.arguments, options)) {
        std::fputs(text->c_str(), stdout);
        return to_int(exit_code::ok);
    }
    const connect_options to = resolve(options.shared, call.command);
    console out(call.command, options.shared, to);
    return bench(out.io, options, to, out.says).run();
}

} // namespace taskwire::tools::bench
