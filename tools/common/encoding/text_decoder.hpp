#pragma once

#include <string>
#include <string_view>

namespace taskwire::tools {

/// The encodings in which spreadsheets and shells save text. taskwire decodes them itself, because
/// a statically linked program cannot load the modules of iconv.
enum class text_encoding { utf8, utf16_little_endian, utf16_big_endian, windows_1252 };

/// Converts a stream, which comes in pieces of any size, to UTF-8. Converted text always starts
/// with a byte order mark, so that a saved copy is not converted again. Invalid input becomes
/// invalid UTF-8, so that the CSV or JSON reader can report the error with a line number.
class text_decoder {
  public:
    explicit text_decoder(text_encoding from) : from_(from) {}

    /// The returned view is valid until the next call, and no longer than `bytes`.
    std::string_view decode(std::string_view bytes, bool is_last);

  private:
    void decode_utf16(bool is_last);

    text_encoding from_;
    std::string undecoded_; // the bytes of an incomplete UTF-16 character
    std::string text_;
    bool has_started_ = false;
};

} // namespace taskwire::tools
