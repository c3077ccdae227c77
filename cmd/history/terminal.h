#pragma once

#include <string>
#include <string_view>

// Users' bytes as text that can neither control a terminal nor begin a line.
namespace strata::history {

// A key or a user's name. It is in quotes, with escapes, if it is empty or "-",
// or has a space, a quote, a backslash or an invisible character.
std::string NameText(std::string_view name);

// The numbers are ANSI's.
enum class Color { kBold = 1, kRed = 31, kGreen, kYellow, kCyan = 36 };

class Palette {
 public:
  explicit Palette(bool enabled) : enabled_(enabled) {}

  std::string Paint(Color color, const std::string& text) const;

 private:
  bool enabled_;
};

}  // namespace strata::history
