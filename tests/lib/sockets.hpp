#pragma once

#if defined(_WIN32)
#include <ws2tcpip.h>
#else
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>
#endif

#include <cerrno>

/// Where the sockets of Linux, macOS and Windows differ, as far as the tests' server goes.
namespace taskwire::test::sockets {

#if defined(_WIN32)

using length = int;
inline constexpr int no_signal = 0;
inline constexpr short hang_up = 0; // it is always reported
inline const bool is_started = [] {
    WSADATA about;
    return ::WSAStartup(MAKEWORD(2, 2), &about) == 0;
}();

inline int open() {
    return static_cast<int>(::socket(AF_INET, SOCK_STREAM, 0));
}
inline int accept(int from) {
    return static_cast<int>(::accept(from, nullptr, nullptr));
}
inline void close(int socket) {
    ::closesocket(socket);
}
inline void never_block(int socket) {
    u_long on = 1;
    ::ioctlsocket(socket, FIONBIO, &on);
}
inline bool await(int socket, short events, int within_ms) {
    WSAPOLLFD what{static_cast<SOCKET>(socket), events, 0};
    return ::WSAPoll(&what, 1, within_ms) == 1;
}
inline DWORD timeout(int seconds) {
    return seconds * 1'000;
}
inline bool has_timed_out() {
    return ::WSAGetLastError() == WSAETIMEDOUT;
}
inline bool is_inherited(int socket) {
    DWORD flags = HANDLE_FLAG_INHERIT;
    ::GetHandleInformation(LongToHandle(socket), &flags);
    return (flags & HANDLE_FLAG_INHERIT) != 0;
}

#else

using length = size_t;
inline constexpr int no_signal = MSG_NOSIGNAL;

#if defined(__APPLE__)
inline constexpr short hang_up = POLLHUP;

inline int close_on_exec(int socket) {
    ::fcntl(socket, F_SETFD, FD_CLOEXEC);
    return socket;
}
inline int open() {
    return close_on_exec(::socket(AF_INET, SOCK_STREAM, 0));
}
inline int accept(int from) {
    return close_on_exec(::accept(from, nullptr, nullptr));
}
#else
inline constexpr short hang_up = POLLRDHUP;

inline int open() {
    return ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
}
inline int accept(int from) {
    return ::accept4(from, nullptr, nullptr, SOCK_CLOEXEC);
}
#endif

inline void close(int socket) {
    ::close(socket);
}
inline void never_block(int socket) {
    ::fcntl(socket, F_SETFL, O_NONBLOCK);
}
inline bool await(int socket, short events, int within_ms) {
    pollfd what{socket, events, 0};
    return ::poll(&what, 1, within_ms) == 1;
}
inline timeval timeout(int seconds) {
    return {seconds, 0};
}
inline bool has_timed_out() {
    return errno == EAGAIN;
}
inline bool is_inherited(int socket) {
    return (::fcntl(socket, F_GETFD) & FD_CLOEXEC) == 0;
}

#endif

template <class Value>
int set(int socket, int option, const Value& value) {
    return ::setsockopt(socket, SOL_SOCKET, option, reinterpret_cast<const char*>(&value),
                        sizeof value);
}

} // namespace taskwire::test::sockets
