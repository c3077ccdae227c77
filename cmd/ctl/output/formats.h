#pragma once

#include <memory>

#include "cmd/ctl/output/output.h"

// The factories of the Outputs, one for each options.format.
namespace strata::ctl {

std::unique_ptr<Output> NewSimpleOutput(const OutputOptions& options);
std::unique_ptr<Output> NewJsonOutput(const OutputOptions& options);
std::unique_ptr<Output> NewFieldsOutput(const OutputOptions& options);
std::unique_ptr<Output> NewTableOutput(const OutputOptions& options);
std::unique_ptr<Output> NewProtobufOutput(const OutputOptions& options);
std::unique_ptr<Output> NewPlainOutput(const OutputOptions& options);

}  // namespace strata::ctl
