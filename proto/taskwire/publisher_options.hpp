#pragma once

/// `publisher_options` and `on_loss`, which are defined with the machine that applies them.
#include <taskwire/proto/publish_window.hpp>
