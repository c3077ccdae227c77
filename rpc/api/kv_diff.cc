#include "rpc/api/kv_diff.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "node/common/errors.h"
#include "node/limits/load/budgeted_reads.h"
#include "node/limits/load/diff_reads.h"
#include "rpc/api/diff_call.h"

namespace strata::rpc {
namespace {

// The rows, their message and the keys are each charged. Together they stay far
// below a small budget, which would otherwise refuse every full page.
size_t DiffPageBytes(const node::CallBudget* budget) {
  constexpr uint64_t kPageBytes = 1 << 20;
  if (budget == nullptr || budget->account() == nullptr) return kPageBytes;
  return std::min(kPageBytes, budget->account()->budget().limit() / 32);
}

StatusOr<engine::DiffRequest> ToDiffRequest(std::string_view bytes,
                                            const node::CallBudget* budget) {
  ASSIGN_OR_RETURN(const DiffCall call, DiffCall::Decode(bytes));
  if (call.key.empty()) return errors::EmptyKey();
  return engine::DiffRequest{.range = {call.key, call.range_end},
                             .from = call.from,
                             .to = call.to,
                             .rewritten = call.rewritten,
                             .max_bytes = DiffPageBytes(budget)};
}

std::string EncodeDiffPage(const node::DiffPage& page) {
  DiffReply reply = {.to = page.to, .resume = page.resume};
  reply.rows.reserve(page.rows.size());
  for (const engine::DiffRow& row : page.rows) {
    reply.rows.push_back({row.before, row.after});
  }
  return reply.Encode();
}

}  // namespace

void AnswerDiff(node::Node* node, node::ReadPool* pool,
                const node::Credentials& credentials, std::string_view request,
                const Reply& reply) {
  const auto diff = ToDiffRequest(request, credentials.budget);
  if (!diff.ok()) return reply(diff.status());
  StatusOr<node::Access> access = node->auth()->AccessOf(credentials);
  if (!access.ok()) return reply(access.status());
  Status allowed = access->CheckRead(diff->range);
  if (!allowed.ok()) return reply(std::move(allowed));
  node::CallBudget* const budget = credentials.budget;
  const auto begin = [node, wanted = *diff] {
    return node::DiffReads::New(*node->store(), wanted);
  };
  const auto finish = [node, checked = std::move(*access),
                       reply](const StatusOr<node::DiffPage>& page) {
    if (!page.ok()) return reply(page.status());
    Status unchanged = node->auth()->CheckUnchanged(checked);
    if (!unchanged.ok()) return reply(std::move(unchanged));
    reply(EncodeDiffPage(*page));
  };
  const Revision older =
      diff->to > Revision() ? std::min(diff->from, diff->to) : diff->from;
  if (older >= node->store()->compact_revision())
    return node::ReadDiffOrRefuse(pool, budget, begin, finish);
  // Even a short diff of kept history decompresses, which must not delay this
  // thread's calls.
  pool->Add(budget == nullptr ? nullptr : budget->account(), [=] {
    node::ReadDiffOrRefuse(pool, budget, begin, finish);
    return node::ReadPool::Next::kDone;
  });
}

}  // namespace strata::rpc
