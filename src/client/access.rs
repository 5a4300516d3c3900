//! Calls that read selected fields of a record, and calls that read households.

use dancu_proto::registry::{
    AttributeSet, PersonField, PersonKey, ReadAttributeSetRequest, ReadAttributeSetResponse,
    ReadHouseholdResponse, ReadOptions, ReadPersonAttributesResponse, RequestContext,
};

use super::retry::Kind;
use super::{Client, ClientError, receipt};

calls! {
    registry::data_access;

    /// Reads 1 to 32 fields of a record.
    ///
    /// # Errors
    /// As [`Client::read`].
    read read_attributes(
        key: PersonKey,
        fields: &[PersonField],
        options: ReadOptions
    ) -> ReadPersonAttributesResponse =
        ReadPersonAttributes(ReadPersonAttributesRequest {
            key: Some(key),
            fields: fields.iter().map(|field| *field as i32).collect(),
            options: Some(options),
            receipt: false,
        });

    /// Like [`Client::read_attributes`], and also returns a signed receipt for the values.
    ///
    /// # Errors
    /// As [`Client::verify_with_receipt`].
    read read_attributes_with_receipt(
        key: PersonKey,
        fields: &[PersonField],
        options: ReadOptions
    ) -> ReadPersonAttributesResponse =
        ReadPersonAttributes(ReadPersonAttributesRequest {
            key: Some(key),
            fields: fields.iter().map(|field| *field as i32).collect(),
            options: Some(options),
            receipt: true,
        })
        .and_then(|response| receipt::require(response.receipt.as_ref()).map(|()| response));

    /// Lists the procedures and their fields.
    ///
    /// # Errors
    /// Only when no endpoint responds within the deadline.
    ask attribute_sets() -> Vec<AttributeSet> =
        ListAttributeSets(ListAttributeSetsRequest {}).map(|answer| answer.sets);

    /// Reads the household of a person, all members at one revision.
    ///
    /// # Errors
    /// As [`Client::read`]; a person without a household gets an empty one.
    read household(key: PersonKey, options: ReadOptions) -> ReadHouseholdResponse =
        ReadHousehold(ReadHouseholdRequest { key: Some(key), options: Some(options), receipt: false });

    /// Like [`Client::household`], and also returns a signed receipt for the members.
    ///
    /// # Errors
    /// As [`Client::verify_with_receipt`].
    read household_with_receipt(key: PersonKey, options: ReadOptions) -> ReadHouseholdResponse =
        ReadHousehold(ReadHouseholdRequest { key: Some(key), options: Some(options), receipt: true })
        .and_then(|response| receipt::require(response.receipt.as_ref()).map(|()| response));
}

impl Client {
    /// Reads the fields to which an administrative procedure is entitled.
    ///
    /// # Errors
    /// `PROCEDURE_UNKNOWN` when it has no attribute set; as [`Client::read`].
    pub async fn read_attribute_set(
        &self,
        key: PersonKey,
        procedure_code: String,
        options: ReadOptions,
    ) -> Result<ReadAttributeSetResponse, ClientError> {
        self.attribute_set(key, procedure_code, options, false).await
    }

    /// Like [`Client::read_attribute_set`], and also returns a signed receipt for the values.
    ///
    /// # Errors
    /// As [`Client::read_attribute_set`] and [`Client::verify_with_receipt`].
    pub async fn read_attribute_set_with_receipt(
        &self,
        key: PersonKey,
        procedure_code: String,
        options: ReadOptions,
    ) -> Result<ReadAttributeSetResponse, ClientError> {
        let response = self.attribute_set(key, procedure_code, options, true).await?;
        receipt::require(response.receipt.as_ref()).map(|()| response)
    }

    async fn attribute_set(
        &self,
        key: PersonKey,
        procedure_code: String,
        options: ReadOptions,
        receipt: bool,
    ) -> Result<ReadAttributeSetResponse, ClientError> {
        let context = Some(RequestContext { procedure_code, ..self.context() });
        let request = ReadAttributeSetRequest { context, key: Some(key), options: Some(options), receipt };
        let method = method!(data_access::ReadAttributeSet);
        self.unary(method, |target| &target.channel, Kind::Read, request).await
    }
}
