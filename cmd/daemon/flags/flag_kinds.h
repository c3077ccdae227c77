#ifndef STRATA_CMD_DAEMON_FLAGS_FLAG_KINDS_H_
#define STRATA_CMD_DAEMON_FLAGS_FLAG_KINDS_H_

#include <functional>
#include <map>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/loop.h"
#include "cmd/daemon/flags/flag_set.h"
#include "cmd/daemon/flags/values.h"

// Flag constructors, one per value type. The target's value at construction is
// shown as the default.
namespace strata {

template <typename Number>
Flag NumberFlag(const std::string& name, Number* target,
                const std::string& help) {
  auto set = [target](const std::string& value) {
    const auto number = [&] {
      if constexpr (std::is_signed_v<Number>) {
        return ParseSigned(value);
      } else {
        return ParseUnsigned(value);
      }
    }();
    if (!number.ok()) return number.status();
    if (!std::in_range<Number>(*number)) {
      return InvalidArgumentError("value out of range");
    }
    *target = static_cast<Number>(*number);
    return Status::Ok();
  };
  return {.name = name,
          .shown_default = std::to_string(*target),
          .help = help,
          .set = set,
          .kind = FlagKind::kNumber};
}

// Lets a numeric flag take a size with a unit too: 8GB, 512MiB.
Flag WithByteUnits(Flag number);
template <typename Number>
Flag BytesFlag(const std::string& name, Number* target,
               const std::string& help) {
  return WithByteUnits(NumberFlag(name, target, help));
}

Flag TextFlag(std::string name, std::string* target, std::string help);
// "a, b"; empty is none.
Flag ListFlag(std::string name, std::vector<std::string>* target,
              std::string help);
// Negative values become 0.
Flag DurationFlag(std::string name, Duration* target, std::string shown,
                  std::string help);
// A number of milliseconds.
Flag MillisecondsFlag(std::string name, Duration* target, std::string help);
// Empty leaves the default.
Flag UrlsFlag(std::string name, std::vector<std::string>* target,
              std::string help);
// A boolean in Go's notation.
Flag SwitchFlag(std::string name, bool* target, std::string help);
// One of a few words.
Flag ChoiceFlag(std::string name, std::string shown,
                std::map<std::string, std::function<void()>> choices,
                std::string help);

}  // namespace strata

#endif  // STRATA_CMD_DAEMON_FLAGS_FLAG_KINDS_H_
