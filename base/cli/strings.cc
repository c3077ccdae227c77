#include "base/cli/strings.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <cmath>
#include <cstdio>
#include <numeric>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "base/strings.h"

namespace strata::text {

size_t Edits(std::string_view a, std::string_view b) {
  std::vector<size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), size_t{0});
  for (size_t i = 0; i < a.size(); ++i) {
    size_t diagonal = std::exchange(row[0], i + 1);
    for (size_t j = 0; j < b.size(); ++j) {
      const size_t replaced = diagonal + (a[i] == b[j] ? 0 : 1);
      diagonal = row[j + 1];
      row[j + 1] = std::min({replaced, row[j] + 1, row[j + 1] + 1});
    }
  }
  return row.back();
}

std::vector<std::string> ParseList(std::string_view text) {
  std::vector<std::string> parts;
  for (const std::string& part : Split(text, ',')) {
    if (std::string trimmed = Trimmed(part); !trimmed.empty()) {
      parts.push_back(std::move(trimmed));
    }
  }
  return parts;
}

std::string Upper(std::string text) {
  for (char& c : text) {
    if (c >= 'a' && c <= 'z') c = static_cast<char>(c - 'a' + 'A');
  }
  return text;
}

std::string HumanBytes(uint64_t bytes) {
  constexpr std::array<const char*, 7> kUnits = {"B",  "kB", "MB", "GB",
                                                 "TB", "PB", "EB"};
  if (bytes < 10) return std::to_string(bytes) + " B";
  const auto size = static_cast<double>(bytes);
  // Uses logarithms, like etcdctl, so 10^9 is printed as "1000 MB".
  const double unit = std::floor(std::log(size) / std::log(1000.0));
  const double value =
      std::floor(size / std::pow(1000.0, unit) * 10 + 0.5) / 10;
  char text[32];
  std::snprintf(text, sizeof text, value < 10 ? "%.1f %s" : "%.0f %s", value,
                kUnits[static_cast<size_t>(unit)]);
  return text;
}

std::string Nearest(std::string_view name,
                    const std::vector<std::string>& names) {
  std::string nearest;
  size_t fewest = name.size() / 2 + 1;
  for (const std::string& candidate : names) {
    const size_t edits = Edits(name, candidate);
    if (edits >= fewest) continue;
    fewest = edits;
    nearest = candidate;
  }
  return nearest;
}

std::string DidYouMean(std::string_view name,
                       const std::vector<std::string>& names) {
  const std::string nearest = Nearest(name, names);
  return nearest.empty() ? "" : Format("; did you mean {}?", nearest);
}

std::optional<bool> YamlBoolean(std::string_view scalar) {
  const std::string word = Lower(scalar);
  for (const char* yes : {"true", "yes", "y", "on"}) {
    if (word == yes) return true;
  }
  for (const char* no : {"false", "no", "n", "off"}) {
    if (word == no) return false;
  }
  return std::nullopt;
}

std::string ShellWord(std::string_view word) {
  const auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 ||
           std::string_view("/._-:=,+@").find(c) != std::string_view::npos;
  };
  if (!word.empty() && std::ranges::all_of(word, is_plain)) {
    return std::string(word);
  }
  const std::string printable = Printable(word, SIZE_MAX);
  if (printable == word && !word.contains('\'')) {
    return "'" + printable + "'";
  }
  std::string quoted = "$'";
  for (const char c : printable)
    quoted += c == '\'' ? "\\'" : std::string(1, c);
  return quoted + "'";
}

}  // namespace strata::text
