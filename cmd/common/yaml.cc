#include "cmd/common/yaml.h"

#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <cstdint>
#include <set>
#include <sstream>
#include <utility>

#include "base/cli/encoding.h"
#include "base/format.h"
#include "base/numbers.h"
#include "base/strings.h"
#include "base/text.h"
#include "base/utf8.h"

namespace strata::text {
namespace {

using Kind = YamlNode::Kind;

// Aliases can form a cycle, or multiply at each level.
constexpr int kMaxDepth = 64;
constexpr size_t kMaxTreeBytes = 64 << 20;
constexpr int kMaxDocuments = 8;

// The code unit of an escape such as \ud83d at the start of `text`, or 0.
uint32_t EscapedUnit(std::string_view text) {
  if (text.size() < 6 || !text.starts_with("\\u")) return 0;
  return ParseInteger<uint32_t>(text.substr(2, 4), /*base=*/16).value_or(0);
}

// JSON escapes a character above U+FFFF as two surrogates, which yaml-cpp
// refuses. Replaces each such pair with the character.
std::string WithoutSurrogates(std::string_view json) {
  std::string text;
  while (!json.empty()) {
    const uint32_t high = EscapedUnit(json) - 0xd800;
    const uint32_t low = high < 0x400 ? EscapedUnit(json.substr(6)) : 0;
    if (low - 0xdc00 < 0x400) {
      AppendUtf8(0x10000 + (high << 10) + (low - 0xdc00), &text);
      json.remove_prefix(12);
      continue;
    }
    const std::string_view piece = json.substr(0, json[0] == '\\' ? 2 : 1);
    text += piece;
    json.remove_prefix(piece.size());
  }
  return text;
}

std::string Normalized(std::string_view bytes) {
  std::string text = DecodeText(bytes);
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\r' && text[i + 1] != '\n') text[i] = '\n';
  }
  return Trimmed(text).starts_with('{') ? WithoutSurrogates(text) : text;
}

// Whether the line at the start of `text` has a colon that ends a key.
bool EndsAKey(std::string_view text) {
  std::string_view line = text.substr(0, text.find_first_of("\r\n"));
  line = line.substr(0, line.find(" #"));
  return line.ends_with(':') || line.find(": ") != line.npos ||
         line.find(":\t") != line.npos;
}

// Converts yaml-cpp's graph to a tree.
class TreeBuilder {
 public:
  explicit TreeBuilder(const YamlFile& file) : file_(file) {}

  StatusOr<YamlNode> Build(const YAML::Node& from, int depth) {
    YamlNode node;
    node.line = from.Mark().line + 1;
    node.offset = Offset(from);
    node.has_anchor = !from.IsNull() && file_.text[node.offset] == '&';
    node.scalar = from.Scalar();
    bytes_ += sizeof(node) + node.scalar.size();
    if (depth > kMaxDepth || bytes_ > kMaxTreeBytes) {
      return file_.Error(node.line, "too much nesting or too many aliases");
    }
    if (from.IsScalar()) node.kind = Kind::kScalar;
    if (from.IsMap()) RETURN_IF_ERROR(BuildMap(from, depth, &node));
    if (from.IsSequence()) {
      node.kind = Kind::kList;
      for (const YAML::Node& element : from) {
        ASSIGN_OR_RETURN(YamlNode child, Build(element, depth + 1));
        node.children.push_back(std::move(child));
      }
    }
    node.has_anchor |=
        std::ranges::any_of(node.children, &YamlNode::has_anchor);
    return node;
  }

 private:
  size_t Offset(const YAML::Node& node) const {
    return std::min(static_cast<size_t>(std::max(node.Mark().pos, 0)),
                    file_.text.size());
  }

  Status BuildMap(const YAML::Node& from, int depth, YamlNode* map) {
    map->kind = Kind::kMap;
    std::vector<YamlNode> sources;
    for (const auto& entry : from) {
      ASSIGN_OR_RETURN(YamlNode child, Build(entry.second, depth + 1));
      child.key = entry.first.IsNull() ? "null" : entry.first.Scalar();
      child.line = entry.first.Mark().line + 1;
      child.key_offset = Offset(entry.first);
      bytes_ += child.key.size();
      // yaml-cpp parses a last line "a:b" as a key without a value.
      if (child.kind == Kind::kNull &&
          from.Style() != YAML::EmitterStyle::Flow &&
          !EndsAKey(std::string_view(file_.text).substr(child.key_offset))) {
        return file_.Error(child.line, "expected a colon followed by a space");
      }
      if (child.key != "<<") {
        map->children.push_back(std::move(child));
      } else if (child.kind == Kind::kList) {
        sources.insert(sources.end(), child.children.begin(),
                       child.children.end());
      } else {
        sources.push_back(std::move(child));
      }
    }
    return Merge(std::move(sources), map);
  }

  // A map's own keys override merged ones, and earlier sources later ones.
  Status Merge(std::vector<YamlNode> sources, YamlNode* map) const {
    std::set<std::string> keys;
    for (const YamlNode& child : map->children) keys.insert(child.key);
    std::vector<YamlNode> merged;
    for (YamlNode& source : sources) {
      if (source.kind != Kind::kMap && source.kind != Kind::kNull) {
        return file_.Error(source.line, "<< takes a map, such as *defaults");
      }
      for (YamlNode& child : source.children) {
        child.merged = true;
        if (keys.insert(child.key).second) merged.push_back(std::move(child));
      }
    }
    map->children.insert(map->children.begin(), merged.begin(), merged.end());
    return Status::Ok();
  }

  const YamlFile& file_;
  size_t bytes_ = 0;
};

// Notes the line of the first scalar that the parser reports.
struct FirstScalar : YAML::EventHandler {
  using Mark = const YAML::Mark&;
  using Text = const std::string&;
  using Style = YAML::EmitterStyle::value;

  void OnScalar(Mark mark, Text, YAML::anchor_t, Text) override {
    if (line == 0) line = mark.line + 1;
  }
  void OnDocumentStart(Mark) override {}
  void OnDocumentEnd() override {}
  void OnNull(Mark, YAML::anchor_t) override {}
  void OnAlias(Mark, YAML::anchor_t) override {}
  void OnSequenceStart(Mark, Text, YAML::anchor_t, Style) override {}
  void OnSequenceEnd() override {}
  void OnMapStart(Mark, Text, YAML::anchor_t, Style) override {}
  void OnMapEnd() override {}

  int line = 0;
};

// The first line with content after the first document, or 0. YAML::LoadAll
// would never return for some malformed input.
int FirstIgnoredLine(const std::string& text) {
  std::istringstream in(text);
  YAML::Parser parser(in);
  FirstScalar first, later;
  try {
    for (int i = 0; i < kMaxDocuments; ++i) {
      if (!parser.HandleNextDocument(i == 0 ? first : later)) break;
    }
  } catch (const YAML::Exception& error) {
    if (later.line == 0) return error.mark.line + 1;
  }
  return later.line;
}

// Like HiddenMistake, with the mistakes that matter only in YAML.
std::string_view YamlMistake(std::string_view line) {
  const size_t begin = std::min(line.find_first_not_of(" \t"), line.size());
  if (line.substr(0, begin).find('\t') != std::string_view::npos) {
    return "is indented with a tab; YAML requires spaces";
  }
  if (line.substr(begin).starts_with("//")) {
    return "is not a comment; comments begin with #";
  }
  return HiddenMistake(line);
}

}  // namespace

const YamlNode* YamlNode::Find(std::string_view name) const {
  const auto found = std::ranges::find(children, name, &YamlNode::key);
  return found == children.end() ? nullptr : &*found;
}

StatusOr<std::string> YamlNode::AsFlagValue() const {
  if (kind == Kind::kMap) {
    return InvalidArgumentError("is a section, not a value");
  }
  if (kind != Kind::kList) return scalar;
  std::vector<std::string> parts;
  for (const YamlNode& element : children) {
    if (element.kind != Kind::kScalar) {
      return InvalidArgumentError("has a list item that is not a plain value");
    }
    parts.push_back(element.scalar);
  }
  return Join(parts, ",");
}

// The cause may be in the line itself or the previous one, or be a "//" comment
// further up.
Status YamlFile::Error(int line, const std::string& what) const {
  std::istringstream lines(text);
  std::string hint, content;
  for (int i = 1; i <= line && std::getline(lines, content); ++i) {
    const std::string_view wrong = YamlMistake(content);
    const bool near = i + 1 >= line || content.starts_with("//");
    if (!near || wrong.empty()) continue;
    hint = Format("; line {} {}", i, wrong);
  }
  return InvalidArgumentError(
      Format("line {}, {}: {}{}", line, Quoted(content), what, hint));
}

StatusOr<YamlFile> ParseYaml(std::string_view bytes) {
  YamlFile file;
  file.text = Normalized(bytes);
  try {
    ASSIGN_OR_RETURN(file.root,
                     TreeBuilder(file).Build(YAML::Load(file.text), 0));
  } catch (const YAML::Exception& error) {
    return file.Error(error.mark.line + 1, error.msg);
  }
  if (file.root.kind != Kind::kMap && file.root.kind != Kind::kNull) {
    return file.Error(file.root.line, "expected lines of the form key: value");
  }
  if (const int line = FirstIgnoredLine(file.text); line != 0) {
    file.first_ignored_line = line;
    file.warning = Format(
        "line {} and all below it are ignored, because they are a second YAML "
        "document; remove the \"---\" or correct the indentation above it",
        line);
  }
  return file;
}

}  // namespace strata::text
