#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/loop.h"
#include "base/status.h"

namespace strata::line {

using Setter = std::function<Status(const std::string& value)>;

// A setter that stores the result of `parse`, a value or a StatusOr of one.
template <typename Value, typename Parse>
Setter Store(Value* target, Parse parse) {
  return [target, parse = std::move(parse)](const std::string& text) {
    if constexpr (requires { parse(text).status(); }) {
      ASSIGN_OR_RETURN(*target, parse(text));
    } else {
      *target = parse(text);
    }
    return Status::Ok();
  };
}

// The type of a flag's value. A switch without a value means "true".
enum class Kind { kSwitch, kText, kNumber, kSize, kDuration, kList, kOther };

// One flag of a command, or of all.
struct Flag {
  std::string name;  // without dashes
  char letter = 0;   // -w; 0: none
  std::string help;
  Kind kind = Kind::kOther;
  std::string shown_default;
  Setter set;  // fails with the messages of Go's flag package
  std::vector<std::string> words = {};  // its possible values, for completion
  std::string group = "Options";        // its heading in the help
  bool is_unsigned = false;
  bool required = false;
  bool hidden = false;  // neither shown in the help nor suggested
  bool given = false;   // on the command line, by its variable or in a file
  // stratad got a non-empty value. Templates pass empty text for unset values.
  bool has_value = false;

  bool is_switch() const { return kind == Kind::kSwitch; }
  bool is_number() const {
    return kind == Kind::kNumber || kind == Kind::kSize;
  }
  // Marks it as given and calls `set`, but fails with pflag's messages.
  Status SetAsPflag(const std::string& value);
  // `value` as stratad and its proxies read it: trimmed unless it is text, and
  // 0 in place of a negative duration.
  std::string Normalized(const std::string& value) const;
};

// The flags of a command. A target's value when its flag is added is the
// default. Targets outlive the parse.
class Flags {
 public:
  using Number = std::variant<int32_t*, uint32_t*, int64_t*, uint64_t*>;

  // The help lists the flags that are added from now on under `title`.
  void Group(std::string title) { group_ = std::move(title); }

  // `name` is "limit", or "interactive,i" for one with a letter. The result is
  // valid until the next flag is added. A numeric flag may share its letter
  // with one later flag, which gets the values that are not numbers.
  Flag* Add(const std::string& name, bool* target, const std::string& help);
  Flag* Add(const std::string& name, std::string* target,
            const std::string& help);
  Flag* Add(const std::string& name, Number target, const std::string& help);
  // A number of bytes, with an optional unit: "2MiB".
  Flag* AddSize(const std::string& name, Number target,
                const std::string& help);
  // "1m30s"
  Flag* Add(const std::string& name, Duration* target, const std::string& help);
  // Separated by commas, or given several times.
  Flag* Add(const std::string& name, std::vector<std::string>* target,
            const std::string& help);
  // Completion offers `words`; the command itself checks the value.
  Flag* Add(const std::string& name, std::string* target,
            std::vector<std::string> words, const std::string& help);
  // Like the above, but the parser rejects other values.
  Flag* AddChoice(const std::string& name, std::string* target,
                  const std::vector<std::string>& words,
                  const std::string& help);
  // A flag whose value `set` parses and stores.
  Flag* AddCustom(const std::string& name, const std::string& shown_default,
                  const std::string& help, Setter set,
                  Kind kind = Kind::kOther);

  // Null if there is none.
  Flag* Find(std::string_view name);
  const Flag* Find(std::string_view name) const;
  Flag* Find(char letter);
  bool Given(std::string_view name) const;
  std::vector<std::string> Names() const;  // without hidden flags
  const std::vector<Flag>& all() const { return flags_; }
  std::vector<Flag>& all() { return flags_; }

 private:
  std::vector<Flag> flags_;
  std::string group_ = "Options";
};

// Lets a numeric flag take a size with a unit too, and returns it.
Flag* WithByteUnits(Flag* number);

// "ETCD_DATA_DIR" for "ETCD_" and "data-dir".
std::string VariableName(const std::string& prefix, const std::string& flag);

}  // namespace strata::line
