//! Reads files as rows of cells, or as JSON objects.
//!
//! ```text
//! bytes     kind and encoding of a file; conversion to UTF-8
//! lines     numbered, bounded lines            objects   lines -> JSON objects, in every layout
//! csv       lines -> records                   archive   size limits of workbooks
//! header    finds the start of the table       sheet     workbook -> rows
//! table     records or rows below the header   survey    statistics of the columns over all rows
//! cell      the content of a cell              marks     hidden rows of a sheet, and rows that are struck through
//! ```

pub mod archive;
pub mod bytes;
pub mod cell;
pub mod csv;
pub mod header;
pub mod lines;
pub mod marks;
pub mod objects;
pub mod sheet;
pub mod survey;
pub mod table;
