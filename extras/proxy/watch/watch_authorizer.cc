#include "extras/proxy/watch/watch_authorizer.h"

#include <utility>

#include "extras/proxy/cluster/call_settings.h"

namespace strata::proxy {
namespace {

// The range is in a branch that never runs. Permissions are checked for both
// branches, so the member checks it without reading it.
std::string Request(const std::string& key, const std::string& end) {
  etcdserverpb::TxnRequest request;
  auto* const range = request.add_failure()->mutable_request_range();
  range->set_key(key);
  range->set_range_end(end);
  return request.SerializeAsString();
}

StatusOr<etcdserverpb::ResponseHeader> HeaderOf(
    const StatusOr<std::string>& answer) {
  if (!answer.ok()) return answer.status();
  etcdserverpb::TxnResponse response;
  if (!response.ParseFromString(*answer)) {
    return InternalError("cannot decode the member's TxnResponse");
  }
  return response.header();
}

}  // namespace

void WatchAuthorizer::Ask(const std::string& token, const WatchedRange& range,
                          Done done) {
  const Key key{.token = token, .key = range.key, .end = range.end};
  Question& question = questions_[key];
  question.waiting.push_back(std::move(done));
  if (!question.asked) Send(key);
}

void WatchAuthorizer::Send(const Key& key) {
  Question& question = questions_.at(key);
  question.asked = true;
  question.asking = std::exchange(question.waiting, {});
  client::CallSettings settings = SettingsFor(key.token);
  settings.retry = true;  // the transaction has no write
  settings.needs_leader = true;
  channel_->Call(
      "/etcdserverpb.KV/Txn", Request(key.key, key.end), settings,
      lifetime_.Guard([this, key](const StatusOr<std::string>& answer) {
        Answered(key, answer);
      }));
}

void WatchAuthorizer::Answered(const Key& key,
                               const StatusOr<std::string>& answer) {
  const auto header = HeaderOf(answer);
  Question& question = questions_.at(key);
  question.asked = false;
  const std::vector<Done> asking = std::exchange(question.asking, {});
  if (question.waiting.empty()) {
    questions_.erase(key);
  } else {
    Send(key);
  }
  for (const Done& done : asking) done(header);
}

}  // namespace strata::proxy
