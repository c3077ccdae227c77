#include "cmd/ctl/keys/requests.h"

#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>

#include "base/cli/numbers.h"
#include "base/cli/strings.h"
#include "base/format.h"

namespace strata::ctl {
namespace {

using etcdserverpb::RangeRequest;

constexpr char kOneOfTwo[] =
    "`--prefix` and `--from-key` cannot be set at the same time, choose one";
constexpr char kTooMany[] =
    "too many arguments, only accept one argument when `--prefix` or "
    "`--from-key` is set";

constexpr std::pair<std::string_view, RangeRequest::SortOrder> kOrders[] = {
    {"", RangeRequest::NONE},
    {"ASCEND", RangeRequest::ASCEND},
    {"DESCEND", RangeRequest::DESCEND}};
constexpr std::pair<std::string_view, RangeRequest::SortTarget> kSortTargets[] =
    {{"", RangeRequest::KEY},          {"KEY", RangeRequest::KEY},
     {"CREATE", RangeRequest::CREATE}, {"MODIFY", RangeRequest::MOD},
     {"VALUE", RangeRequest::VALUE},   {"VERSION", RangeRequest::VERSION}};

line::Outcome BadFeature(std::string message) {
  return {InvalidArgumentError(std::move(message)), line::Exit::kBadFeature};
}

// Case-insensitive. Returns null for an unknown word.
template <typename Value, size_t kCount>
const Value* FindWord(const std::pair<std::string_view, Value> (&words)[kCount],
                      const std::string& word) {
  const std::string upper = text::Upper(word);
  for (const auto& [name, value] : words) {
    if (name == upper) return &value;
  }
  return nullptr;
}

line::Outcome SetOrder(const GetOptions& options, RangeRequest* request) {
  const auto* const order = FindWord(kOrders, options.order);
  if (order == nullptr)
    return BadFeature(Format("bad sort order {}", options.order));
  const auto* const target = FindWord(kSortTargets, options.sort_by);
  if (target == nullptr) {
    return BadFeature(Format("bad sort target {}", options.sort_by));
  }
  request->set_sort_target(*target);
  // Keys come in this order anyway, and the server need not sort them.
  if (*target != RangeRequest::KEY || *order != RangeRequest::ASCEND) {
    request->set_sort_order(*order);
  }
  return {};
}

line::Outcome SetRevisions(const GetOptions& options, RangeRequest* request) {
  const auto wrong = [](const std::string& what, int64_t min, int64_t max) {
    return BadFeature(
        Format("getMin{}(={}) > getMax{}(={})", what, min, what, max));
  };
  const int64_t min_create = options.min_create_revision;
  const int64_t max_create = options.max_create_revision;
  if (max_create > 0 && min_create > max_create) {
    return wrong("CreateRev", min_create, max_create);
  }
  const int64_t min_mod = options.min_mod_revision;
  const int64_t max_mod = options.max_mod_revision;
  if (max_mod > 0 && min_mod > max_mod) {
    return wrong("ModRev", min_mod, max_mod);
  }
  request->set_revision(std::max(options.revision, int64_t{0}));
  request->set_min_create_revision(std::max(min_create, int64_t{0}));
  request->set_max_create_revision(std::max(max_create, int64_t{0}));
  request->set_min_mod_revision(std::max(min_mod, int64_t{0}));
  request->set_max_mod_revision(std::max(max_mod, int64_t{0}));
  return {};
}

// Sets the key and range_end of get and del.
template <typename Options, typename Request>
void SetRange(const Options& options, const std::vector<std::string>& arguments,
              Request* request) {
  if (options.prefix) {
    SetPrefix(arguments[0], request);
  } else if (options.from_key) {
    SetFromKey(arguments[0], request);
  } else {
    request->set_key(arguments[0]);
    if (arguments.size() > 1) request->set_range_end(arguments[1]);
  }
}

}  // namespace

void AddGetFlags(GetOptions* options, Flags* flags) {
  flags->Add("prefix", &options->prefix, "Get all keys with this prefix");
  flags->Add("from-key", &options->from_key,
             "Get all keys greater than or equal to the key");
  flags->Add("rev", &options->revision, "Read at this revision");
  flags->Add("limit", &options->limit, "Maximum number of keys");
  flags->Add("keys-only", &options->keys_only, "Get only the keys");
  flags->Add("count-only", &options->count_only,
             "Get only the count (with -w fields)");
  flags->Add("print-value-only", &options->print_value_only,
             "Print only the values (with -w simple)");
  flags->Add("order", &options->order, {"ASCEND", "DESCEND"},
             "ASCEND (the default) or DESCEND");
  flags->Add("sort-by", &options->sort_by,
             {"CREATE", "KEY", "MODIFY", "VALUE", "VERSION"},
             "CREATE, KEY, MODIFY, VALUE or VERSION");
  flags->Add(
      "consistency", &options->consistency, {"l", "s"},
      "l: linearizable; s: serializable (local to the member, may be stale)");
  flags->Add("min-create-rev", &options->min_create_revision,
             "Minimum create revision");
  flags->Add("max-create-rev", &options->max_create_revision,
             "Maximum create revision");
  flags->Add("min-mod-rev", &options->min_mod_revision,
             "Minimum modification revision");
  flags->Add("max-mod-rev", &options->max_mod_revision,
             "Maximum modification revision");
  flags->Add("stream", &options->stream,
             "Stream the response in chunks (needs a 3.7 server)");
}

void AddPutFlags(PutOptions* options, Flags* flags) {
  flags->Add("lease", &options->lease,
             "ID of the lease to attach, in hexadecimal");
  flags->Add("prev-kv", &options->prev_kv, "Print the previous key-value pair");
  flags->Add("ignore-value", &options->ignore_value, "Keep the current value");
  flags->Add("ignore-lease", &options->ignore_lease, "Keep the current lease");
  flags->Add("by", &options->by, "Record this name as the author");
  flags->AddCustom("ttl", "",
                   "Delete the key after this time, such as 90s or 14d",
                   [options](const std::string& text) {
                     RETURN_IF_ERROR(RefuseCapitalM(text));
                     const StatusOr<Duration> ttl = line::ParseDuration(text);
                     if (!ttl.ok() || *ttl <= Duration::zero()) {
                       return InvalidArgumentError(
                           "it must be positive and have a unit, as in 90s");
                     }
                     options->ttl = *ttl;
                     return Status::Ok();
                   });
}

void AddDelFlags(DelOptions* options, Flags* flags) {
  flags->Add("prefix", &options->prefix, "Delete all keys with this prefix");
  flags->Add("from-key", &options->from_key,
             "Delete all keys greater than or equal to the key");
  flags->Add("prev-kv", &options->prev_kv, "Print the deleted key-value pairs");
  flags->Add("range", &options->range, "Delete a range without the 2 s delay");
  flags->Add("by", &options->by, "Record this name as the author");
}

line::Outcome MakeGet(const GetOptions& options,
                      const std::vector<std::string>& arguments,
                      RangeRequest* request) {
  if (arguments.empty()) {
    return line::Outcome::BadArguments(
        "get command needs one argument as key and an optional argument as "
        "range_end");
  }
  if (options.prefix && options.from_key) {
    return line::Outcome::BadArguments(kOneOfTwo);
  }
  if (options.keys_only && options.count_only) {
    return line::Outcome::BadArguments(
        "`--keys-only` and `--count-only` cannot be set at the same time, "
        "choose one");
  }
  if (options.consistency != "l" && options.consistency != "s") {
    return BadFeature(
        Format("unknown consistency flag \"{}\"", options.consistency));
  }
  if (arguments.size() > 1 && (options.prefix || options.from_key)) {
    return line::Outcome::BadArguments(kTooMany);
  }
  SetRange(options, arguments, request);
  request->set_limit(options.limit);
  request->set_serializable(options.consistency == "s");
  request->set_keys_only(options.keys_only);
  request->set_count_only(options.count_only);
  line::Outcome unordered = SetOrder(options, request);
  if (unordered.exit_code() != 0) return unordered;
  return SetRevisions(options, request);
}

line::Outcome MakePut(const PutOptions& options,
                      const std::vector<std::string>& arguments,
                      std::istream* in, etcdserverpb::PutRequest* request) {
  constexpr char kNeeds[] =
      "put command needs 1 argument and input from stdin or 2 arguments";
  if (arguments.empty()) return line::Outcome::BadArguments(kNeeds);
  if (options.ignore_value && arguments.size() > 1) {
    return line::Outcome::BadArguments(
        "put command needs only 1 argument when 'ignore-value' is set");
  }
  request->set_key(arguments[0]);
  if (arguments.size() > 1) {
    request->set_value(arguments[1]);
  } else if (!options.ignore_value) {
    if (in != nullptr) {
      request->set_value(std::string(std::istreambuf_iterator<char>(*in), {}));
    }
    if (request->value().empty()) return line::Outcome::BadArguments(kNeeds);
  }
  const auto lease = line::ParseInt(options.lease, 16);
  if (!lease.ok()) {
    return line::Outcome::BadArguments(Format(
        "bad lease ID ({}), expecting ID in Hex", lease.status().message()));
  }
  request->set_lease(*lease);
  request->set_prev_kv(options.prev_kv);
  request->set_strata_by(options.by);
  request->set_ignore_value(options.ignore_value);
  request->set_ignore_lease(options.ignore_lease);
  request->set_strata_ttl(options.ttl.count());
  return {};
}

line::Outcome MakeDel(const DelOptions& options,
                      const std::vector<std::string>& arguments,
                      etcdserverpb::DeleteRangeRequest* request) {
  if (arguments.empty() || arguments.size() > 2) {
    return line::Outcome::BadArguments(
        "del command needs one argument as key and an optional argument as "
        "range_end");
  }
  if (options.prefix && options.from_key) {
    return line::Outcome::BadArguments(kOneOfTwo);
  }
  if (arguments.size() > 1 && (options.prefix || options.from_key)) {
    return line::Outcome::BadArguments(kTooMany);
  }
  SetRange(options, arguments, request);
  request->set_prev_kv(options.prev_kv);
  request->set_strata_by(options.by);
  return {};
}

}  // namespace strata::ctl
