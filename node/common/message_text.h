#pragma once

#include <google/protobuf/message.h>
#include <google/protobuf/text_format.h>

#include <string>

namespace strata::node {

// Returns `message` in protobuf's text format, on one line. Use it instead of
// ShortDebugString(), to which protobuf 30 adds a URL and random spaces.
inline std::string MessageText(const google::protobuf::Message& message) {
  google::protobuf::TextFormat::Printer printer;
  printer.SetSingleLineMode(true);
  std::string text;
  if (!printer.PrintToString(message, &text)) return "";
  if (text.ends_with(' ')) text.pop_back();
  return text;
}

}  // namespace strata::node
