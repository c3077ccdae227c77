#include "extras/proxy/cluster/answer_cache.h"

#include <utility>

#include "base/limits.h"

namespace strata::proxy {

bool AnswerCache::Read::Meets(const KeyRange& range) const {
  const KeyRange own{.key = key_, .end = end_};
  return own.Contains(range.key) || range.Contains(own.key);
}

std::shared_ptr<const std::string> AnswerCache::Find(
    const std::string& question, Time now) {
  const MutexLock lock(&mutex_);
  DropOld(now);
  const auto found = by_question_.find(question);
  ++(found == by_question_.end() ? misses_ : hits_);
  return found == by_question_.end() ? nullptr : found->second->bytes;
}

std::shared_ptr<AnswerCache::Read> AnswerCache::Begin(std::string question,
                                                      const KeyRange& range) {
  auto read = std::make_shared<Read>(std::move(question), range);
  const MutexLock lock(&mutex_);
  std::erase_if(reads_, [](const auto& each) { return each.expired(); });
  reads_.push_back(read);
  return read;
}

void AnswerCache::Keep(const std::shared_ptr<Read>& read,
                       const std::string& answer, Time now) {
  if (answer.size() > limits::kProxyCacheAnswerBytes) return;
  const MutexLock lock(&mutex_);
  if (read->spoiled_) return;
  const auto before = by_question_.find(read->question_);
  if (before != by_question_.end()) Erase(before->second);
  answers_.push_back({.read = read,
                      .bytes = std::make_shared<const std::string>(answer),
                      .until = now + kGoodFor});
  by_question_[read->question_] = std::prev(answers_.end());
  bytes_ += answer.size();
  DropOld(now);
}

void AnswerCache::Changed(const KeyRange& range) {
  const MutexLock lock(&mutex_);
  for (const std::weak_ptr<Read>& each : reads_) {
    const auto read = each.lock();
    if (read != nullptr && read->Meets(range)) read->spoiled_ = true;
  }
  for (auto answer = answers_.begin(); answer != answers_.end();) {
    answer = answer->read->Meets(range) ? Erase(answer) : std::next(answer);
  }
}

void AnswerCache::Clear() {
  const MutexLock lock(&mutex_);
  for (const std::weak_ptr<Read>& each : reads_) {
    if (const auto read = each.lock()) read->spoiled_ = true;
  }
  answers_.clear();
  by_question_.clear();
  bytes_ = 0;
}

CacheCounts AnswerCache::counts() const {
  const MutexLock lock(&mutex_);
  return {.answers = answers_.size(), .hits = hits_, .misses = misses_};
}

AnswerCache::Answers::iterator AnswerCache::Erase(Answers::iterator answer) {
  bytes_ -= answer->bytes->size();
  by_question_.erase(answer->read->question_);
  return answers_.erase(answer);
}

void AnswerCache::DropOld(Time now) {
  while (!answers_.empty() && (answers_.front().until <= now ||
                               answers_.size() > limits::kProxyCacheAnswers ||
                               bytes_ > limits::kProxyCacheBytes)) {
    Erase(answers_.begin());
  }
}

}  // namespace strata::proxy
