// Linked into the loop examples. Each of their callbacks prints, so this ends the program if one
// runs outside the main thread.
#include <cstdlib>
#include <iostream>
#include <thread>

namespace {

/// A stream flushes the stream that it is tied to before each output.
class main_thread_check : std::streambuf {
  public:
    main_thread_check() { tie_outputs(&stream_); }
    ~main_thread_check() override { tie_outputs(nullptr); }

  private:
    static void tie_outputs(std::ostream* stream) {
        std::cout.tie(stream);
        std::cerr.tie(stream);
    }
    int sync() override {
        if (std::this_thread::get_id() != main_thread_)
            std::abort();
        return 0;
    }

    std::thread::id main_thread_ = std::this_thread::get_id();
    std::ostream stream_{this};
} check;

} // namespace
