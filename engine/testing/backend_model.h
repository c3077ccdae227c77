#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "engine/backend.h"

// The expected contents of a backend, for tests that crash or damage it.
namespace strata::engine {

using BackendModel = std::map<std::pair<Table, std::string>, std::string>;

inline StatusOr<BackendModel> ReadModel(Backend* backend) {
  BackendModel model;
  ASSIGN_OR_RETURN(const auto view, backend->NewView());
  for (int i = 0; i < kTableCount; ++i) {
    const auto table = static_cast<Table>(i);
    const auto row = view->NewIterator(table);
    for (row->SeekToFirst(); row->Valid(); row->Next()) {
      model[{table, std::string(row->key())}] = row->value();
    }
    RETURN_IF_ERROR(row->status());
  }
  return model;
}

// Batches that append, overwrite and erase, and the state after each of them.
class BatchSeries {
 public:
  struct Shape {
    uint64_t puts_max;  // per batch
    std::string (*value)(Random* random, int batch);
    int drain = 1000;  // from this batch on, each erases half of the rows
  };

  BatchSeries(uint64_t seed, int batches, Shape shape)
      : random_(seed), shape_(shape) {
    states_.push_back({});
    for (int i = 0; i < batches; ++i) AddBatch(i);
  }

  const std::vector<Batch>& batches() const { return batches_; }
  // After that many batches.
  const BackendModel& state(size_t batches) const { return states_[batches]; }
  size_t size() const { return batches_.size(); }

 private:
  void AddBatch(int number) {
    Batch batch;
    BackendModel model = states_.back();
    const uint64_t puts = random_.Between(1, shape_.puts_max);
    for (uint64_t i = 0; i < puts; ++i) {
      Put(&batch, &model, Table::kKey, "r" + std::to_string(++revision_ + 1000),
          shape_.value(&random_, number));
    }
    if (number % 3 == 2) {
      for (int i = 0; i < 6 && !model.empty(); ++i) {
        const auto [table, key] = model.begin()->first;
        batch.Erase(table, key);
        model.erase({table, key});
      }
    }
    if (number >= shape_.drain) EraseHalf(&batch, &model);
    Put(&batch, &model, Table::kMeta, "applied", std::to_string(number));
    Put(&batch, &model, Table::kLease, "l" + std::to_string(random_.Below(40)),
        std::string(40, 'l'));
    batches_.push_back(std::move(batch));
    states_.push_back(std::move(model));
  }

  static void EraseHalf(Batch* batch, BackendModel* model) {
    bool odd = false;
    for (auto at = model->begin(); at != model->end();) {
      odd = !odd;
      if (odd) batch->Erase(at->first.first, at->first.second);
      at = odd ? model->erase(at) : std::next(at);
    }
  }

  static void Put(Batch* batch, BackendModel* model, Table table,
                  const std::string& key, const std::string& value) {
    batch->Put(table, key, value);
    (*model)[{table, key}] = value;
  }

  Random random_;
  const Shape shape_;
  uint64_t revision_ = 0;
  std::vector<Batch> batches_;
  std::vector<BackendModel> states_;
};

}  // namespace strata::engine
