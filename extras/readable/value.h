#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace strata::readable {

// Nullopt is a key that does not exist.
using OptionalValue = std::optional<std::string_view>;

// The parts of Kubernetes' objects that are shown only on request.
struct Reveal {
  bool managed_fields = false;
  bool secrets = false;
};

struct Rendered {
  enum class Form {
    kText,       // unchanged, so it needs VisibleText
    kJson,       // indented, with its tokens unchanged; it needs that too
    kObject,     // of Kubernetes, as YAML
    kEncrypted,  // by Kubernetes; the text only says so
    kBinary,     // not UTF-8, or with a NUL; the text only says so
  };

  Form form = Form::kText;
  std::string text = {};
};

// Turns any stored value into text for people. A hidden value is marked if it
// differs from that in `previous`. Time and memory are about linear.
Rendered Render(std::string_view value, Reveal reveal = {},
                std::string_view previous = {});

bool IsSecretValue(OptionalValue value);

// Escapes invisible characters, except tabs and newlines.
std::string VisibleText(std::string_view text);
// For kEncrypted and kBinary: "Binary value: 4 bytes -> 1 byte".
std::string OpaqueText(Rendered::Form form, OptionalValue before,
                       OptionalValue after);

}  // namespace strata::readable
