#pragma once

/// All of the client except <taskwire/work_queue.hpp> and <taskwire/testing.hpp>, and the parts of
/// Asio that start a program with it.

#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/io_context.hpp>

#include <taskwire/blocking.hpp>
#include <taskwire/channel.hpp>
#include <taskwire/client.hpp>
#include <taskwire/connection.hpp>
#include <taskwire/consumer.hpp>
#include <taskwire/dial.hpp>
#include <taskwire/loop_client.hpp>
#include <taskwire/publisher.hpp>
#include <taskwire/rpc_client.hpp>
#include <taskwire/trace_context.hpp>
#include <taskwire/uri.hpp>
