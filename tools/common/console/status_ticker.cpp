#include <common/console/status_ticker.hpp>

#include <unistd.h>

#include <utility>

namespace taskwire::tools {

void status_ticker::start(const pace& how, renderer render) {
    const bool is_redrawn = say_.line().enabled();
    if (is_stopped_ || (!is_redrawn && !how.is_plain))
        return;
    const std::string text = render(
        is_redrawn ? examine_terminal(STDERR_FILENO, color_choice::never).width : how.plain_width);
    if (!text.empty())
        is_redrawn ? say_.line().update(text, redrawn_line::clock::now()) : say_.plain(text);
    timer_.expires_after(is_redrawn ? how.redraw_interval : how.plain_interval);
    timer_.async_wait([this, how, render = std::move(render)](std::error_code stopped) {
        if (!stopped)
            start(how, render);
    });
}

} // namespace taskwire::tools
