//! Reads files as rows of cells, or as JSON objects.
//!
//! | module | purpose |
//! |---|---|
//! | `bytes` | detects the kind and encoding of a file, and converts it to UTF-8 |
//! | `lines` | numbered lines of bounded length |
//! | `objects` | lines to JSON objects, in any layout |
//! | `csv` | lines to CSV records |
//! | `archive` | size limits for workbooks |
//! | `sheet` | a workbook's sheet to rows |
//! | `marks` | hidden and struck-through rows of a sheet |
//! | `header` | finds the header row |
//! | `table` | the rows below the header |
//! | `cell` | the content of a cell |
//! | `survey` | column statistics over all rows |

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
