//! The PopulationRegistry service, which creates, changes, reads and searches person records.
//!
//! | file | methods |
//! |---|---|
//! | `crate::service::write` | CreatePerson, UpdatePerson, PatchPerson, CommitEvent, SetPersonStatus, MergePersons |
//! | | SetProtection, CommitBatch, CheckWrite |
//! | `write_stream` | WriteStream |
//! | `import` | Import |
//! | `read` | ReadPerson, BatchReadPersons, ReadPersonHistory |
//! | `find`, `page` | FindPersons and its page tokens |

pub(in crate::service) mod find;
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) mod fuzz;
mod import;
mod page;
mod read;
mod write_stream;

use futures::stream::BoxStream;
use tonic::{Request, Response, Status, Streaming};

use dancu_proto::registry::write::Write as Op;
use dancu_proto::registry::{ImportRequest, ImportResponse, WriteStreamRequest, WriteStreamResponse};

use crate::service::status::required;
use crate::service::{dispatch, write};

service! {
    registry::population_registry_server::PopulationRegistry;
    write create_person(CreatePersonRequest) -> WriteResponse =
        |it| Ok(Op::Create(required(it.create, "create")?.into()));
    write update_person(UpdatePersonRequest) -> WriteResponse =
        |it| Ok(Op::Update(required(it.update, "update")?.into()));
    write patch_person(PatchPersonRequest) -> WriteResponse =
        |it| Ok(Op::Patch(required(it.patch, "patch")?.into()));
    write commit_event(CommitEventRequest) -> WriteResponse =
        |it| Ok(Op::Event(required(it.event, "event")?.into()));
    write set_person_status(SetPersonStatusRequest) -> WriteResponse =
        |it| Ok(Op::SetStatus(required(it.set, "set")?));
    write set_protection(SetProtectionRequest) -> WriteResponse =
        |it| Ok(Op::SetProtection(required(it.set, "set")?));
    write merge_persons(MergePersonsRequest) -> WriteResponse =
        |it| Ok(Op::Merge(required(it.merge, "merge")?));
    call commit_batch(CommitBatchRequest) -> CommitBatchResponse = write::batch;
    call check_write(CheckWriteRequest) -> CheckWriteResponse = write::check;
    read read_person(ReadPersonRequest) -> ReadPersonResponse = read::one;
    read batch_read_persons(BatchReadPersonsRequest) -> BatchReadPersonsResponse = read::batch;
    read read_person_history(ReadPersonHistoryRequest) -> ReadPersonHistoryResponse = read::history;
    read find_persons(FindPersonsRequest) -> FindPersonsResponse = find::find;
    {
        type WriteStreamStream = BoxStream<'static, Result<WriteStreamResponse, Status>>;

        async fn write_stream(
            &self,
            request: Request<Streaming<WriteStreamRequest>>,
        ) -> Result<Response<Self::WriteStreamStream>, Status> {
            let stream = dispatch::begin_stream(request.extensions())?;
            Ok(Response::new(write_stream::answers(self.0.clone(), stream, request.into_inner())))
        }

        type ImportStream = BoxStream<'static, Result<ImportResponse, Status>>;

        async fn import(
            &self,
            request: Request<Streaming<ImportRequest>>,
        ) -> Result<Response<Self::ImportStream>, Status> {
            let stream = dispatch::begin_stream(request.extensions())?;
            Ok(Response::new(import::answers(self.0.clone(), stream, request.into_inner())))
        }
    }
}
