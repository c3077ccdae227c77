#pragma once

#include <string>

// Keeps a password that has reached the wrong flag or argument out of errors.
namespace strata::line {

inline constexpr char kHiddenValue[] = "(hidden)";

// `text`, or kHiddenValue if it looks like a connection string or URL with a
// password.
std::string WithoutPassword(const std::string& text);

// The same for each word of `message`. In libpq's `password = 'two words'`, all
// of that is one word.
std::string WithoutPasswords(const std::string& message);

}  // namespace strata::line
