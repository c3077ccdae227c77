#include "extras/console/key_routes.h"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/base64.h"
#include "base/format.h"
#include "base/limits.h"
#include "base/numbers.h"
#include "base/strings.h"
#include "base/time_text.h"
#include "engine/history/read/past_reader.h"
#include "engine/read/stamps.h"
#include "engine/stamp.h"
#include "engine/store/pinned_reader.h"
#include "extras/console/answer.h"
#include "extras/console/change_list.h"
#include "extras/console/decoder.h"
#include "extras/console/key_change.h"
#include "extras/console/key_level.h"
#include "extras/console/key_search.h"
#include "extras/readable/object_key.h"
#include "node/limits/load/budget.h"
#include "node/limits/load/read_pool.h"
#include "rpc/api/local_copy.h"
#include "rpc/gateway/codes.h"
#include "rpc/http/text.h"

namespace strata::console {
namespace {

constexpr size_t kHistoryChanges = 50;
// A page of classified history decodes its values, so their size ends it too.
constexpr size_t kHistoryValueBytes = 1 << 20;

// The largest request has a few keys in base64.
constexpr uint64_t kMaxKeyBodyBytes =
    2 * (limits::kMaxRequestBytes + limits::kGrpcOverheadBytes);

// A parsed request, with its numbers and bytes decoded. Missing fields are
// empty.
class Question {
 public:
  static StatusOr<Question> Parse(const std::string& body, Decoder* decoder) {
    ASSIGN_OR_RETURN(nlohmann::json json, decoder->ParseRequest(body));
    return Question(std::move(json));
  }

  StatusOr<std::string> Bytes(const char* name) const {
    const std::string text = Text(name);
    StatusOr<std::string> bytes = DecodeBase64(text);
    if (bytes.ok()) return bytes;
    return InvalidArgumentError(Format("{} is not valid base64", name));
  }
  StatusOr<int64_t> Number(const char* name) const {
    const std::string text = Text(name);
    const auto value = ParseInteger<int64_t>(text.empty() ? "0" : text);
    if (value.has_value()) return *value;
    return InvalidArgumentError(Format("{} is not a number", name));
  }
  StatusOr<Revision> AtRevision() const {
    ASSIGN_OR_RETURN(const int64_t number, Number("revision"));
    return Revision(number);
  }
  bool Has(const char* name) const { return !Text(name).empty(); }
  readable::Reveal Revealed() const {
    return {.managed_fields = Has("managed_fields"), .secrets = Has("secrets")};
  }
  std::string Text(const char* name) const {
    const auto found = json_.find(name);
    return found != json_.end() && found->is_string()
               ? found->get<std::string>()
               : "";
  }

 private:
  explicit Question(nlohmann::json json) : json_(std::move(json)) {}

  nlohmann::json json_;
};

std::string Text(Revision revision) { return std::to_string(revision.value()); }

// A key range to authorize, and the function that reads it.
struct Reading {
  std::string key;
  std::string end;  // empty: the one key
  std::function<StatusOr<Json>(Decoder*)> read;
};

StatusOr<Reading> ForLevel(const Question& question,
                           const engine::Store* store) {
  KeyLevelRequest request;
  ASSIGN_OR_RETURN(request.prefix, question.Bytes("prefix"));
  ASSIGN_OR_RETURN(request.from, question.Bytes("from"));
  ASSIGN_OR_RETURN(request.revision, question.AtRevision());
  return Reading{request.prefix, PrefixEnd(request.prefix),
                 [store, request](Decoder*) -> StatusOr<Json> {
                   ASSIGN_OR_RETURN(const KeyLevel level,
                                    ReadKeyLevel(*store, request));
                   Json entries = Json::array();
                   for (const KeyLevel::Entry& entry : level.entries) {
                     Json json = {{"key", EncodeBase64(entry.key)}};
                     if (entry.is_folder) {
                       json["folder"] = true;
                       json["keys"] = entry.keys_now;
                     }
                     entries.push_back(std::move(json));
                   }
                   return Json{{"revision", Text(level.revision)},
                               {"next", EncodeBase64(level.next)},
                               {"entries", std::move(entries)}};
                 }};
}

StatusOr<Reading> ForSearch(const Question& question,
                            const engine::Store* store) {
  KeySearchRequest request;
  ASSIGN_OR_RETURN(request.prefix, question.Bytes("prefix"));
  ASSIGN_OR_RETURN(request.text, question.Bytes("text"));
  ASSIGN_OR_RETURN(request.from, question.Bytes("from"));
  ASSIGN_OR_RETURN(request.revision, question.AtRevision());
  return Reading{request.prefix, PrefixEnd(request.prefix),
                 [store, request](Decoder*) -> StatusOr<Json> {
                   ASSIGN_OR_RETURN(const KeySearch step,
                                    SearchKeys(*store, request));
                   Json keys = Json::array();
                   for (const std::string& key : step.found) {
                     keys.push_back(EncodeBase64(key));
                   }
                   return Json{{"revision", Text(step.revision)},
                               {"next", EncodeBase64(step.next)},
                               {"looked_at", step.looked_at},
                               {"keys", std::move(keys)}};
                 }};
}

struct KeyQuery {
  std::string key;
  Revision at;
  readable::Reveal reveal;
  bool classify = false;
};

StatusOr<bool> IsStatusOnly(const engine::Store& store, const std::string& key,
                            Revision revision, Decoder* decoder) {
  if (!WholeCluster(readable::kDefaultEtcdPrefix).Contains(key)) return false;
  const auto values = ChangedValues::Read(store, key, revision);
  // The history also lists the versions that remain before a gap.
  if (values.status().reason() == Reason::kCompacted) return false;
  RETURN_IF_ERROR(values.status());
  return values->Compare(decoder).status_only;
}

StatusOr<Json> ReadHistory(const engine::Store& store, const KeyQuery& query,
                           Decoder* decoder) {
  const std::string& key = query.key;
  Json list = Json::array();
  std::vector<Revision> revisions;
  size_t bytes = 0;
  const StatusOr<Revision> rest = engine::ReadKeyHistory(
      store, key, std::min(query.at, store.revision()), kHistoryChanges,
      [&](const engine::PastChange& change) {
        if (query.classify && bytes > kHistoryValueBytes) return false;
        bytes += change.kv.value.size();
        revisions.push_back(change.kv.mod_revision);
        list.push_back(DescribeChange(change));
        return true;
      });
  // A compaction may have taken the next page.
  if (rest.status().reason() != Reason::kCompacted)
    RETURN_IF_ERROR(rest.status());
  for (size_t i = 0; query.classify && i < revisions.size(); ++i) {
    ASSIGN_OR_RETURN(list[i]["status_only"],
                     IsStatusOnly(store, key, revisions[i], decoder));
  }
  Json json = {{"compacted", Text(store.compact_revision())},
               {"changes", std::move(list)},
               {"more", rest.ok() && *rest > Revision()}};
  ASSIGN_OR_RETURN(const auto gaps,
                   engine::PastReader(*store.Pin())
                       .Gaps(KeyBounds::OfKey(key), Revision(), 1));
  if (!gaps.empty()) json["gap"] = DescribeGap(gaps.front());
  return json;
}

StatusOr<Json> ReadValue(const engine::Store& store, const KeyQuery& query,
                         Decoder* decoder) {
  ASSIGN_OR_RETURN(const auto value, ValueAt(store, query.key, query.at));
  return decoder->DescribeValue(value.value_or(""), query.reveal);
}

StatusOr<Json> ReadPatch(const engine::Store& store, const KeyQuery& query,
                         Decoder* decoder) {
  ASSIGN_OR_RETURN(const ChangedValues values,
                   ChangedValues::Read(store, query.key, query.at));
  Json json = values.Describe(query.reveal, decoder);
  if (query.classify)
    json.update(
        values.Classify(readable::kDefaultEtcdPrefix, query.key, decoder));
  return json;
}

template <auto kRead>
StatusOr<Reading> ForKey(const Question& question, const engine::Store* store) {
  ASSIGN_OR_RETURN(const std::string key, question.Bytes("key"));
  ASSIGN_OR_RETURN(const Revision at, question.AtRevision());
  if (key.empty()) return InvalidArgumentError("key is not provided");
  const KeyQuery query = {key, at, question.Revealed(),
                          question.Has("classify")};
  return Reading{key, "", [store, query](Decoder* decoder) {
                   return kRead(*store, query, decoder);
                 }};
}

// The revisions that a revision or a time may mean; without either, all.
StatusOr<engine::TimeBounds> BoundsOfPoint(const engine::Store& store,
                                           const std::string& text, int64_t now,
                                           Tense tense) {
  if (text.empty()) return engine::TimeBounds{Revision(), store.revision()};
  if (const auto number = ParseInteger<int64_t>(text))
    return engine::TimeBounds{Revision(*number), Revision(*number)};
  ASSIGN_OR_RETURN(const PointInTime time, ParsePointInTime(text, now, tense));
  if (time.form == PointInTime::Form::kAge)
    RETURN_IF_ERROR(RefuseCapitalM(text));
  // The member's time zone need not be the browser's.
  if (time.local)
    return InvalidArgumentError(
        "write an age such as 2h, a time such as 2026-03-01 14:00, or a "
        "revision");
  return engine::BoundsAt(*store.Pin()->keyspace(),
                          engine::TimestampOf(time.nanos));
}

StatusOr<Reading> ForChanges(const Question& question,
                             const engine::Store* store) {
  ChangeListRequest request = {.classify = question.Has("classify"),
                               .show_status = question.Has("status"),
                               .skip_churn = question.Has("skip_churn"),
                               .reveal = question.Revealed()};
  ASSIGN_OR_RETURN(std::string prefix, question.Bytes("prefix"));
  if (question.Has("by")) {
    ASSIGN_OR_RETURN(request.by, question.Bytes("by"));
  }
  request.page_token = question.Text("from");
  const auto now = ParseTimestamp(question.Text("now"));
  if (!now) return InvalidArgumentError("now is not a time");
  if (question.Has("namespace") || question.Has("object")) {
    std::optional<std::string> space = question.Text("namespace");
    if (request.classify && (space == "" || space == "*")) space.reset();
    ASSIGN_OR_RETURN(request.objects,
                     readable::ObjectSelector::Parse(
                         prefix.empty() ? readable::kDefaultEtcdPrefix : prefix,
                         space, question.Text("object")));
    prefix = request.objects->prefix();
  }
  request.prefix = prefix;
  request.key = prefix.empty() ? std::string(1, '\0') : prefix;
  if (!request.objects || !request.objects->is_one_key())
    request.end = PrefixEnd(prefix);
  // Where a time has no exact revision, the span is the wider one.
  auto read = [store, request, now, since = question.Text("since"),
               until = question.Text("until")](
                  Decoder* decoder) mutable -> StatusOr<Json> {
    ASSIGN_OR_RETURN(const auto first,
                     BoundsOfPoint(*store, since, *now, Tense::kPast));
    ASSIGN_OR_RETURN(const auto last,
                     BoundsOfPoint(*store, until, *now, Tense::kAny));
    request.since = first.earliest;
    request.until = last.latest;
    return ListChanges(*store, request, decoder);
  };
  return Reading{request.key, request.end, std::move(read)};
}

// Reads as the API's Range does (rpc/api/kv_service.cc).
StatusOr<Json> ReadFor(const node::Credentials& credentials,
                       const Reading& reading, node::Auth* auth,
                       Decoder* decoder) {
  ASSIGN_OR_RETURN(const node::Access access, auth->AccessOf(credentials));
  // As in the API, a request for all keys starts at "\0".
  const std::string key =
      reading.key.empty() ? std::string(1, '\0') : reading.key;
  RETURN_IF_ERROR(access.CheckRead({.key = key, .end = reading.end}));
  StatusOr<Json> answer = reading.read(decoder);
  RETURN_IF_ERROR(auth->CheckUnchanged(access));
  return answer;
}

using Understand = StatusOr<Reading> (*)(const Question&, const engine::Store*);

StatusOr<Reading> ReadingOf(Understand understand, const std::string& body,
                            const engine::Store* store, Decoder* decoder) {
  ASSIGN_OR_RETURN(const Question question, Question::Parse(body, decoder));
  return understand(question, store);
}

StatusOr<Json> Answer(Understand understand,
                      const node::Credentials& credentials,
                      const std::string& body, node::Node* node,
                      Decoder* decoder) {
  RETURN_IF_ERROR(rpc::CheckLocalCopy(*node));
  ASSIGN_OR_RETURN(const Reading reading,
                   ReadingOf(understand, body, node->store(), decoder));
  return ReadFor(credentials, reading, node->auth(), decoder);
}

// One request. Connections take turns on the pool, and a request whose client
// has disconnected is skipped.
class KeyExchange : public rpc::HttpHandler,
                    public std::enable_shared_from_this<KeyExchange> {
 public:
  KeyExchange(Understand understand, node::Node* node,
              std::shared_ptr<node::ReadPool> pool, rpc::HttpRequest request,
              std::shared_ptr<rpc::HttpSink> sink)
      : understand_(understand),
        node_(node),
        pool_(std::move(pool)),
        request_(std::move(request)),
        sink_(std::move(sink)),
        body_budget_(request_.account) {}

  bool OnBody(std::string_view bytes) override {
    refused_ =
        refused_ || !body_budget_.Reserve(body_.size() + bytes.size()).ok();
    if (!refused_) body_.append(bytes);
    return true;
  }
  void OnBodyEnd() override {
    if (refused_) {
      return sink_->Reply(
          rpc::GatewayError(node::OutOfMemoryError(), node_->level()));
    }
    AwaitCredentials(node_, request_,
                     [self = shared_from_this()](
                         const StatusOr<node::KeptCredentials>& caller) {
                       self->pool_->Add(
                           self->request_.account.get(), [self, caller] {
                             if (!self->gone_)
                               self->sink_->Reply(self->Serve(caller));
                             return node::ReadPool::Next::kDone;
                           });
                     });
  }
  void OnWritable() override {}
  void OnDone() override { gone_ = true; }

 private:
  // The decoder's reservation of memory ends when this returns. The response is
  // still accounted for, because the HTTP transport then counts it against the
  // clients' memory budget.
  rpc::HttpResponse Serve(const StatusOr<node::KeptCredentials>& caller) const {
    Decoder decoder(request_.account);
    const StatusOr<Json> answer =
        caller.ok()
            ? Answer(understand_, caller->view(), body_, node_, &decoder)
            : StatusOr<Json>(caller.status());
    return answer.ok() ? JsonAnswer(*answer)
                       : rpc::GatewayError(answer.status(), node_->level());
  }

  const Understand understand_;
  node::Node* const node_;
  // Shared because the wait for a token may outlast the route.
  const std::shared_ptr<node::ReadPool> pool_;
  const rpc::HttpRequest request_;
  const std::shared_ptr<rpc::HttpSink> sink_;
  node::CallBudget body_budget_;
  std::string body_;
  // Set if the request's body does not fit into the clients' memory budget.
  bool refused_ = false;
  std::atomic<bool> gone_ = false;
};

rpc::HttpRoute Route(std::string path, Understand understand, node::Node* node,
                     const std::shared_ptr<node::ReadPool>& pool) {
  return {std::move(path), kMaxKeyBodyBytes,
          [=](rpc::HttpRequest request, std::shared_ptr<rpc::HttpSink> sink) {
            return std::make_shared<KeyExchange>(
                understand, node, pool, std::move(request), std::move(sink));
          }};
}

}  // namespace

std::vector<rpc::HttpRoute> KeyRoutes(node::Node* node, Loop* worker) {
  const auto pool =
      std::make_shared<node::ReadPool>(std::vector<Loop*>{worker});
  return {Route("/console/keys", ForLevel, node, pool),
          Route("/console/search", ForSearch, node, pool),
          Route("/console/history", ForKey<ReadHistory>, node, pool),
          Route("/console/changes", ForChanges, node, pool),
          Route("/console/patch", ForKey<ReadPatch>, node, pool),
          Route("/console/value", ForKey<ReadValue>, node, pool)};
}

}  // namespace strata::console
