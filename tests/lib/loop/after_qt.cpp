// Qt defines macros such as `signals` and `emit`, and our headers must compile after them.
#include <QObject>

#include <taskwire/blocking.hpp>
#include <taskwire/loop_client.hpp>
#include <taskwire/testing.hpp>

#if defined(ASIO_DETAIL_CONFIG_HPP)
#error "these headers promise to include no Asio"
#endif
