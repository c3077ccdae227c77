#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/cli/flags.h"
#include "base/status.h"
#include "base/time_text.h"
#include "engine/key_bounds.h"
#include "strata/db.h"

namespace strata::history {

// A revision or a time, as a flag gave it. With neither it is the present.
struct Point {
  Revision revision{};
  std::optional<Timestamp> time = std::nullopt;
  std::string text = {};  // of `time`
  std::string flag = {};  // "--since", for messages

  bool given() const { return time.has_value() || revision > Revision(); }
};

// Adds a flag that takes a revision or a time.
line::Flag* AddPointFlag(const std::string& name, Point* point,
                         const std::string& help, line::Flags* flags,
                         Tense tense = Tense::kPast);
// Like AddPointFlag, for --since or --until. A span excludes its beginning and
// includes its end, so a day stands for the moment just before its midnight. A
// change at 00:00:00 then belongs to the day that it begins, and to no other
// span.
line::Flag* AddSpanFlag(const std::string& name, Point* point,
                        const std::string& help, line::Flags* flags,
                        Tense tense = Tense::kPast);

// The end of a span that begins at `begin`. If both name one day, the span is
// that whole day. If both are times of day, `end` is the first after `begin`.
Point EndOfSpan(const Point& begin, Point end);

// The revision at `point`, at which some of `keys` can be read now. An error
// keeps its reason, and says what to pass instead.
StatusOr<Revision> ResolvePoint(const Db& db, const Point& point,
                                const KeyBounds& keys);
// A partial view at `point`: at a time, without the keys that had expired.
StatusOr<ReadView> ViewAt(const Db& db, const Point& point,
                          const KeyRange& range);

}  // namespace strata::history
