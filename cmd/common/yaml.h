#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

// Reads the YAML and JSON files that users write: stratad's configuration and
// stratactl's contexts.
namespace strata::text {

// A value, with aliases and merge keys ("<<") resolved.
struct YamlNode {
  enum class Kind { kNull, kScalar, kList, kMap };

  Kind kind = Kind::kNull;
  std::string scalar;
  // Of a list or map, in the file's order. Repeated keys are kept.
  std::vector<YamlNode> children;
  std::string key;  // if the parent is a map
  int line = 0;     // of the key, or else of the value; from 1
  // Where the key and the value begin in YamlFile::text.
  size_t key_offset = 0;
  size_t offset = 0;
  bool merged = false;      // a merge key brought it into its parent
  bool has_anchor = false;  // it or a value below it defines an anchor

  // The first child with this key; null if there is none.
  const YamlNode* Find(std::string_view name) const;
  // The value in command-line form: a list is joined by commas. The error is
  // the rest of a sentence about the key: "is a section, not a value".
  StatusOr<std::string> AsFlagValue() const;
};

struct YamlFile {
  // In UTF-8, without a byte order mark, and with each lone \r replaced by \n.
  std::string text;
  YamlNode root;  // of the first document: a map, or null
  // Says that there are further documents, which are ignored; or empty.
  std::string warning;
  int first_ignored_line = 0;  // from 1, if there is a warning

  // An error that quotes `line` (from 1) and hints at hard-to-see causes.
  Status Error(int line, const std::string& what) const;
};

// Parses UTF-8, -16 or -32. Returns InvalidArgument, with the line, for
// malformed input and for aliases that expand beyond reason.
StatusOr<YamlFile> ParseYaml(std::string_view bytes);

}  // namespace strata::text
