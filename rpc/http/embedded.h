#pragma once

#include <span>
#include <string_view>

namespace strata::rpc {

// A file that is compiled into the program by tools/build/embed.bzl.
struct EmbeddedFile {
  std::string_view name;  // without folders
  std::string_view tag;   // changes with the bytes
  std::string_view bytes;
};

}  // namespace strata::rpc
