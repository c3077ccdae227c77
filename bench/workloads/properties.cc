#include "bench/workloads/properties.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/strings.h"

namespace strata::bench {
namespace {

constexpr std::string_view kPropertyBlanks = " \t\f";

void SkipBlanks(std::string_view* text) {
  text->remove_prefix(
      std::min(text->find_first_not_of(kPropertyBlanks), text->size()));
}

// Removes a line from `text`, and returns it without its indentation.
std::string_view TakeLine(std::string_view* text) {
  const size_t end = std::min(text->find_first_of("\r\n"), text->size());
  std::string_view line = text->substr(0, end);
  text->remove_prefix(std::min(
      text->size(), end + (text->substr(end).starts_with("\r\n") ? 2 : 1)));
  SkipBlanks(&line);
  return line;
}

bool IsContinued(std::string_view line) {
  return (line.size() - (line.find_last_not_of('\\') + 1)) % 2 == 1;
}

// Removes the text before the first of `ends` that is not escaped, and returns
// it without escapes. No setting needs a character outside ASCII.
std::string TakeUnescaped(std::string_view* text, std::string_view ends) {
  constexpr std::string_view kLetters = "tnrf", kControls = "\t\n\r\f";
  std::string plain;
  while (!text->empty() && ends.find(text->front()) == ends.npos) {
    const bool escape = text->front() == '\\' && text->size() > 1;
    char next = (*text)[escape ? 1 : 0];
    text->remove_prefix(escape ? 2 : 1);
    unsigned code = 0;
    if (escape && next == 'u' && text->size() >= 4 &&
        std::from_chars(text->data(), text->data() + 4, code, 16).ptr ==
            text->data() + 4) {
      next = code < 0x80 ? static_cast<char>(code) : '?';
      text->remove_prefix(4);
    } else if (escape && kLetters.find(next) != kLetters.npos) {
      next = kControls[kLetters.find(next)];
    }
    plain += next;
  }
  return plain;
}

FileEntry SplitProperty(std::string_view line, int number) {
  FileEntry entry{.field = TakeUnescaped(&line, "=: \t\f"), .line = number};
  SkipBlanks(&line);
  if (line.starts_with('=') || line.starts_with(':')) {
    entry.separator = line.substr(0, line.starts_with(": ") ? 2 : 1);
    line.remove_prefix(1);
  } else if (!line.empty()) {
    entry.separator = std::string(1, ' ');
  }
  entry.value = Trimmed(TakeUnescaped(&line, "#"));
  return entry;
}

}  // namespace

std::vector<FileEntry> ParseProperties(std::string_view text) {
  std::vector<FileEntry> entries;
  for (int number = 1; !text.empty(); ++number) {
    std::string line(TakeLine(&text));
    if (line.empty() || line[0] == '#' || line[0] == '!') continue;
    const int first = number;
    for (; IsContinued(line); ++number) {
      line.pop_back();
      line += TakeLine(&text);
    }
    entries.push_back(SplitProperty(line, first));
  }
  return entries;
}

}  // namespace strata::bench
